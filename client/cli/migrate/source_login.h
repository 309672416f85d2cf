// The options --from-user, --from-cacert, --from-cert and --from-key, which reach the system that a move
// leaves.
#ifndef CAIRN_CLIENT_CLI_MIGRATE_SOURCE_LOGIN_H_
#define CAIRN_CLIENT_CLI_MIGRATE_SOURCE_LOGIN_H_

#include <string>

#include "CLI/CLI.hpp"
#include "client/terminal/session.h"

namespace cairn::client {

struct SourceLogin {
  std::string user;  // NAME or NAME:PASSWORD
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
};

void AddSourceLoginOptions(CLI::App* command, SourceLogin* login);

// Sets the login and the TLS files. It may ask for the password.
absl::StatusOr<ClientOptions> OptionsOfSource(Session& session, const SourceLogin& login);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_MIGRATE_SOURCE_LOGIN_H_
