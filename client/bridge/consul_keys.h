// Reads and writes keys through Consul's API, on either side.
//
// Thread safety: safe. The errors are those of Servers::Ask.
#ifndef CAIRN_CLIENT_BRIDGE_CONSUL_KEYS_H_
#define CAIRN_CLIENT_BRIDGE_CONSUL_KEYS_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/bridge/key_plan.h"
#include "client/bridge/markers.h"

namespace cairn::client::bridge {

// The options --only-keys and --except-keys.
struct KeySelection {
  // A key that begins with a slash is one of etcd's clients, because Consul has none.
  bool has(const std::string& key) const;

  std::vector<std::string> only = {}, except = {};  // prefixes
};

// Fails if the login may not read all selected keys.
absl::StatusOr<Keys> ReadKeys(Registry& side, const KeySelection& selection);
// The error names the side. cairn's keys count as none if neither `needs_cairn` nor a key in Consul asks for
// them, and the login may not read them.
absl::StatusOr<KeysOfMove> ReadKeysOfMove(const Sides& sides, const KeySelection& selection,
                                          bool needs_cairn);

// For each key that a session holds, the node of that session.
using Locks = std::map<std::string, std::string>;
Locks LocksAmong(Registry& side, const Keys& keys);

// Stores `wanted`, or deletes the key if that is null. Returns false if the key is no longer `known`, which
// is null for a missing key.
absl::StatusOr<bool> ReplaceKey(Registry& side, const std::string& key, const StoredKey* known,
                                const StoredKey* wanted);
// An empty record is deleted.
absl::Status WriteRecords(const Sides& sides, const KeyRecords& records);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_CONSUL_KEYS_H_
