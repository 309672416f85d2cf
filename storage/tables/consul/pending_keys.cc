#include "storage/tables/consul/pending_keys.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::storage {

namespace {

using cairn::internal::ConsulKeyMark;

ConsulKeyMark ParsePendingMark(const TableValue& value) {
  ConsulKeyMark mark;
  CAIRN_CHECK(mark.ParseFromString(*value.bytes)) << "a stored mark of a key does not parse";
  return mark;
}

bool Same(const KeyEntry& a, const KeyEntry& b) {
  return a.flags == b.flags && a.lock_index == b.lock_index && a.session == b.session && a.lease == b.lease &&
         *a.value == *b.value;
}

}  // namespace

KeyEntry PendingKeys::EntryOf(std::string_view key, const TableValue& value) {
  KeyEntry entry;
  entry.value = value.bytes;
  entry.create_index = value.create_revision.value();
  entry.modify_index = value.mod_revision.value();
  entry.lease = value.lease;
  if (const std::optional<TableValue> stored = txn_->Get(Space::kSystem, ConsulMarkKey(key))) {
    const ConsulKeyMark mark = ParsePendingMark(*stored);
    entry.flags = mark.flags();
    entry.lock_index = mark.lock_index();
    entry.session = mark.session();
    entry.modify_index = std::max(entry.modify_index, stored->mod_revision.value());
  }
  return entry;
}

PendingKeys::Pending& PendingKeys::Load(std::string_view key) {
  const auto known = keys_.find(key);
  if (known != keys_.end()) return known->second;
  Pending pending;
  if (const std::optional<TableValue> value = txn_->Get(Space::kEtcd, key)) {
    pending.before = pending.now = EntryOf(key, *value);
    pending.before->value.reset();  // so that of a large tree that is deleted no values are kept
  }
  return keys_.emplace(key, std::move(pending)).first->second;
}

const KeyEntry* PendingKeys::Find(std::string_view key) {
  const Pending& pending = Load(key);
  return pending.now.has_value() ? &*pending.now : nullptr;
}

const KeyEntry& PendingKeys::Put(std::string_view key, KeyEntry entry) {
  Pending& pending = Load(key);
  entry.lease = 0;  // as etcd's put without one
  if (pending.now.has_value()) {
    if (Same(*pending.now, entry)) return *pending.now;
    entry.create_index = pending.now->create_index;
  } else {
    entry.create_index = txn_->revision().value();
  }
  entry.modify_index = txn_->revision().value();
  pending.now = std::move(entry);
  pending.changed = true;
  return *pending.now;
}

void PendingKeys::Delete(std::string_view key) {
  Pending& pending = Load(key);
  if (!pending.now.has_value()) return;
  pending.now.reset();
  pending.deleted = pending.changed = true;
}

std::optional<std::vector<std::string>> PendingKeys::Tree(std::string_view prefix, size_t max,
                                                          size_t max_bytes) {
  std::vector<std::string> keys;
  size_t stored = 0;
  size_t bytes = 0;
  txn_->Visit(Space::kEtcd, prefix, [&](std::string_view key, const TableValue& value) {
    ++stored;
    if (!keys_.contains(key)) {
      keys.emplace_back(key);
      bytes += value.bytes->size();
    }
    return stored <= max && bytes <= max_bytes;
  });
  if (stored > max || bytes > max_bytes) return std::nullopt;
  for (auto at = keys_.lower_bound(prefix); at != keys_.end() && at->first.starts_with(prefix); ++at) {
    if (at->second.now.has_value()) keys.push_back(at->first);
  }
  std::sort(keys.begin(), keys.end());
  return keys.size() > max ? std::nullopt : std::optional(std::move(keys));
}

void PendingKeys::Write() {
  for (const auto& [key, pending] : keys_) {
    if (!pending.changed) continue;
    if (pending.deleted && pending.before.has_value()) {
      txn_->Delete(Space::kEtcd, key);
      ForgetKeyMark(key, txn_);
    }
    if (!pending.now.has_value()) continue;
    txn_->Put(Space::kEtcd, key, *pending.now->value, 0);
    WriteMark(key, pending);
  }
}

void PendingKeys::WriteMark(const std::string& key, const Pending& pending) {
  const KeyEntry none;
  const KeyEntry& before = pending.before.has_value() && !pending.deleted ? *pending.before : none;
  const KeyEntry& now = *pending.now;
  if (before.session != now.session) {
    if (!before.session.empty()) txn_->Delete(Space::kSystem, ConsulHeldKey(before.session, key));
    if (!now.session.empty()) txn_->Put(Space::kSystem, ConsulHeldKey(now.session, key), "", 0);
  }
  if (before.session == now.session && before.flags == now.flags && before.lock_index == now.lock_index)
    return;
  ConsulKeyMark mark;
  mark.set_flags(now.flags);
  mark.set_lock_index(now.lock_index);
  mark.set_session(now.session);
  const std::string bytes = mark.SerializeAsString();
  if (bytes.empty()) {
    txn_->Delete(Space::kSystem, ConsulMarkKey(key));
  } else {
    txn_->Put(Space::kSystem, ConsulMarkKey(key), bytes, 0);
  }
}

void ForgetKeyMark(std::string_view key, TableTxn* txn) {
  const std::string mark_key = ConsulMarkKey(key);
  const std::optional<TableValue> stored = txn->Get(Space::kSystem, mark_key);
  if (!stored.has_value()) return;
  const ConsulKeyMark mark = ParsePendingMark(*stored);
  if (!mark.session().empty()) txn->Delete(Space::kSystem, ConsulHeldKey(mark.session(), key));
  txn->Delete(Space::kSystem, mark_key);
}

}  // namespace cairn::storage
