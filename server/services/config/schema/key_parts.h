// Splits an item's key into the names and indexes that lead to its value in a nested file.
//
//   db.port            db, port
//   servers[0].url     servers, 0, url
//   levels[org.acme]   levels, org.acme
//   log."org.acme".on  log, "org.acme", on
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_KEY_PARTS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_KEY_PARTS_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::server {

struct KeyPart {
  std::string name;
  size_t begin = 0;  // offsets in the key, with any brackets and without the separating dots
  size_t end = 0;
  bool bracketed = false;
};

// Returns 1 to `max_parts` parts. The last part holds the rest of a key that has more.
std::vector<KeyPart> SplitKey(std::string_view key, size_t max_parts);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SCHEMA_KEY_PARTS_H_
