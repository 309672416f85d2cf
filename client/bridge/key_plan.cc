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

bool HaveEqualContent(const StoredKey* a, const StoredKey* b) {
  return a == nullptr || b == nullptr ? a == b : a->value == b->value && a->flags == b->flags;
}

std::string RecordOf(const KeysOfMove& keys, const std::string& key) {
  const auto found = keys.records.find(key);
  return found == keys.records.end() ? "" : found->second;
}

KeyDifference DifferenceOf(const KeysOfMove& keys, const std::string& key) {
  using Kind = KeyDifference::Kind;
  const StoredKey *old = FindKey(keys.in_old, key), *own = FindKey(keys.in_cairn, key);
  if (old != nullptr && !old->session.empty()) return {key, Kind::kHeld};
  if (own != nullptr && !own->session.empty()) return {key, Kind::kHeld, /*in_cairn=*/true};
  const std::string record = RecordOf(keys, key);
  if (record == DigestOf(keys.in_old, key)) return {key, Kind::kChanged, /*in_cairn=*/true};
  if (record == DigestOf(keys.in_cairn, key)) return {key, Kind::kChanged};
  // `consul kv import` leaves no record. Its keys were written once, before any program had moved.
  const bool is_imported =
      record.empty() && own != nullptr && own->modified == own->created && own->created < keys.began;
  return {key, is_imported && old != nullptr && old->modified != old->created ? Kind::kChanged
                                                                              : Kind::kChangedOnBoth};
}

}  // namespace

std::string DigestOf(const Keys& keys, const std::string& key) {
  const StoredKey* stored = FindKey(keys, key);
  return stored == nullptr ? "" : HashOf({std::to_string(stored->flags), stored->value});
}

std::vector<KeyDifference> CompareKeys(const KeysOfMove& keys) {
  std::vector<KeyDifference> differences;
  for (const std::string& key : AllKeysOf(keys)) {
    if (!HaveEqualContent(FindKey(keys.in_old, key), FindKey(keys.in_cairn, key)))
      differences.push_back(DifferenceOf(keys, key));
  }
  return differences;
}

std::map<std::string, std::string> OutdatedRecords(const KeysOfMove& keys) {
  std::map<std::string, std::string> records;
  for (const std::string& key : AllKeysOf(keys)) {
    if (!HaveEqualContent(FindKey(keys.in_old, key), FindKey(keys.in_cairn, key))) continue;
    if (std::string digest = DigestOf(keys.in_old, key); digest != RecordOf(keys, key))
      records[key] = std::move(digest);
  }
  return records;
}

}  // namespace cairn::client::bridge
