// Tells an operator which keys the secrets in a backup need.
#ifndef CAIRN_CLIENT_OFFLINE_SECRET_KEYS_NOTE_H_
#define CAIRN_CLIENT_OFFLINE_SECRET_KEYS_NOTE_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "client/terminal/session.h"

namespace cairn::client {

// Prints nothing if there is no key. Returns the ids as texts, for JSON output.
std::vector<std::string> NoteSecretKeys(Session& session, const std::set<uint64_t>& ids);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_OFFLINE_SECRET_KEYS_NOTE_H_
