#include "client/bridge/key_plan.h"

#include <set>
#include <utility>

#include "client/bridge/listing.h"

namespace cairn::client::bridge {
namespace {

std::set<std::string> AllKeysOf(const KeysOfMove& keys) {
  std::set<std::string> all;
  for (const Keys* side : {&keys.in_old, &keys.in_cairn}) {
    for (const auto& [key, stored] : *side) all.insert(key);
  }
  for (const auto& [key, digest] : keys.records) all.insert(key);
  return all;
}

const StoredKey* FindKey(const Keys& keys, const std::string& key) {
  const auto found = keys.find(key);
  return found == keys.end() ? nullptr : &found->second;
}

bool IsHeld(const StoredKey* key) { return key != nullptr && !key->session.empty(); }

bool HaveEqualContent(const StoredKey* a, const StoredKey* b) {
  return a == nullptr || b == nullptr ? a == b : a->value == b->value && a->flags == b->flags;
}

KeyRecord StoredRecord(const KeysOfMove& keys, const std::string& key) {
  const auto found = keys.records.find(key);
  return found == keys.records.end() ? KeyRecord() : found->second;
}

// `equal_keys` has the indexes at which cairn has created the keys that are equal on both sides.
KeyDifference DifferenceOf(const KeysOfMove& keys, const std::string& key,
                           const std::set<int64_t>& equal_keys) {
  using Kind = KeyDifference::Kind;
  const StoredKey *old = FindKey(keys.in_old, key), *own = FindKey(keys.in_cairn, key);
  const KeyRecord record = StoredRecord(keys, key);
  const bool has_changed_in_old = record.digest != DigestOf(keys.in_old, key);
  if (IsHeld(old)) return {key, Kind::kHeld};
  if (IsHeld(own)) {
    if (!record.digest.empty() && has_changed_in_old && !HaveEqualContent(old, own))
      return {key, Kind::kChangedOnBoth};
    return {key, Kind::kHeld, /*in_cairn=*/true};
  }
  // An empty or restored registry looks as if somebody had deleted its keys, or changed them back.
  if (!has_changed_in_old) return {key, Kind::kChanged, /*in_cairn=*/true, own == nullptr};
  if (record.digest == DigestOf(keys.in_cairn, key))
    return {key, Kind::kChanged, false, old == nullptr || old->modified < record.index_in_old};
  // `consul kv import` leaves no records. It writes each key once and right after another, before the move.
  if (!keys.records.empty() || own == nullptr || old == nullptr || own->modified != own->created ||
      own->created >= keys.began || old->modified == old->created)
    return {key, Kind::kChangedOnBoth};
  return {key, Kind::kChanged, false,
          !equal_keys.contains(own->created - 1) && !equal_keys.contains(own->created + 1)};
}

}  // namespace

std::string DigestOf(const Keys& keys, const std::string& key) {
  const StoredKey* stored = FindKey(keys, key);
  return stored == nullptr ? "" : HashOf({std::to_string(stored->flags), stored->value});
}

KeyRecord RecordOf(const KeysOfMove& keys, const std::string& key, bool of_cairn) {
  const StoredKey* old = of_cairn ? nullptr : FindKey(keys.in_old, key);
  return {DigestOf(of_cairn ? keys.in_cairn : keys.in_old, key), old == nullptr ? 0 : old->modified};
}

std::vector<KeyDifference> CompareKeys(const KeysOfMove& keys) {
  std::set<int64_t> equal_keys;
  std::vector<std::string> others;
  for (const std::string& key : AllKeysOf(keys)) {
    const StoredKey *old = FindKey(keys.in_old, key), *own = FindKey(keys.in_cairn, key);
    if (!HaveEqualContent(old, own) || IsHeld(old) || IsHeld(own)) {
      others.push_back(key);
    } else if (own != nullptr) {
      equal_keys.insert(own->created);
    }
  }
  std::vector<KeyDifference> differences;
  differences.reserve(others.size());
  for (const std::string& key : others) differences.push_back(DifferenceOf(keys, key, equal_keys));
  return differences;
}

KeyRecords OutdatedRecords(const KeysOfMove& keys) {
  KeyRecords records;
  for (const std::string& key : AllKeysOf(keys)) {
    if (!HaveEqualContent(FindKey(keys.in_old, key), FindKey(keys.in_cairn, key))) continue;
    const KeyRecord wanted = RecordOf(keys, key, /*of_cairn=*/false), stored = StoredRecord(keys, key);
    if (wanted.digest != stored.digest || wanted.index_in_old != stored.index_in_old) records[key] = wanted;
  }
  return records;
}

}  // namespace cairn::client::bridge
