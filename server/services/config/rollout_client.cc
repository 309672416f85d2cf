#include "server/services/config/rollout_client.h"

#include "absl/strings/escaping.h"
#include "common/absl_view.h"
#include "xxhash.h"

namespace cairn::server {

// The key is the namespace, then a space and the user in hexadecimal digits if there is one, then NUL and the
// id.
std::string ConfigClientKey(std::string_view name_space, std::string_view client_id, std::string_view user) {
  std::string key(name_space);
  if (!user.empty()) key.append(" ").append(absl::BytesToHexString(ToAbsl(user)));
  key.push_back('\0');
  return key.append(client_id);
}

uint64_t ConfigClientHash(std::string_view key) { return XXH3_64bits(key.data(), key.size()); }

uint64_t ConfigRunHash(uint64_t client, std::string_view run_id) {
  return XXH3_64bits_withSeed(run_id.data(), run_id.size(), client);
}

uint64_t ConfigGroupHash(std::string_view name_space) { return ConfigClientHash(name_space); }

uint64_t CanaryName(uint64_t group, std::string_view client_id) { return ConfigRunHash(group, client_id); }

}  // namespace cairn::server
