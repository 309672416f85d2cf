// Treats a client's reason for a rejection as a secret if the client's configuration has one. A reason can
// quote any part of a value, and reasons reach the log and the backups. docs/formats.md has the sealed form.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRET_REASONS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRET_REASONS_H_

#include <string>
#include <vector>

#include "server/services/config/secrets/secrets.h"

namespace cairn::server {

// Returns the form that members keep and exchange. `sources` store the secrets of the client's configuration.
std::string SealReason(const Secrets& secrets, const Caller& client, std::vector<std::string> sources,
                       const std::string& reason);

// Gives a text that may end with a sealed reason its form in an answer.
void ShowReason(const Secrets& secrets, const Caller& caller, bool reveal, std::string* text);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SECRETS_SECRET_REASONS_H_
