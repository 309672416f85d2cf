// Compares the keys of Consul and cairn, and finds the side on which each has changed.
//
// A record in cairn has the digest that a key had when both sides were last found equal. The side that still
// has that digest has not changed.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_BRIDGE_KEY_PLAN_H_
#define CAIRN_CLIENT_BRIDGE_KEY_PLAN_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace cairn::client::bridge {

// A record's key is this, the bridge's name, a slash and the key.
inline constexpr char kRecordsOfKeys[] = "cairn-bridge/";

struct StoredKey {
  std::string value;
  uint64_t flags = 0;
  int64_t created = 0, modified = 0;  // indexes of its own side
  std::string session = {};           // that holds it
};
using Keys = std::map<std::string, StoredKey>;

struct KeyRecord {
  std::string digest = {};
  int64_t index_in_old = 0;  // Consul's index of that state; 0 if it is unknown
};
using KeyRecords = std::map<std::string, KeyRecord>;  // by the key that they describe

struct KeysOfMove {
  Keys in_old, in_cairn;
  KeyRecords records;
  int64_t began = INT64_MAX;  // cairn's index when the bridge first started
};

struct KeyDifference {
  enum class Kind : uint8_t { kChanged, kChangedOnBoth, kHeld };

  std::string key;
  Kind kind;
  bool in_cairn = false;     // the side that has changed or holds it
  bool is_doubtful = false;  // A person must agree before the other side is overwritten.
};

// Empty if there is no such key. A missing record stands for that digest.
std::string DigestOf(const Keys& keys, const std::string& key);

// The record for a key that both sides now have as that side has it.
KeyRecord RecordOf(const KeysOfMove& keys, const std::string& key, bool of_cairn);

// A key that a session holds counts, even if its values are equal.
std::vector<KeyDifference> CompareKeys(const KeysOfMove& keys);

// Returns the records that differ for the keys that are equal on both sides. An empty one is to be deleted.
KeyRecords OutdatedRecords(const KeysOfMove& keys);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_KEY_PLAN_H_
