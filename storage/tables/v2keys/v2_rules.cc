#include "storage/tables/v2keys/v2_rules.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "common/check.h"
#include "storage/tables/v2keys/v2_record.h"

namespace cairn::storage {
namespace {

using cairn::internal::V2Change;
using cairn::internal::V2Command;
using cairn::internal::V2Mark;
using cairn::internal::V2Node;
using cairn::internal::V2Result;

V2Mark ParseMark(const TableValue& value) {
  V2Mark mark;
  CAIRN_CHECK(mark.ParseFromString(*value.bytes)) << "a stored mark of a v2 node does not parse";
  return mark;
}

// Writes what this revision is, for those who watch.
void RecordChange(std::string_view action, const std::string& path, bool dir, bool silent, TableTxn* txn) {
  V2Change change;
  change.set_action(std::string(action));
  change.set_path(path);
  change.set_dir(dir);
  change.set_silent(silent);
  txn->Put(Space::kSystem, V2ChangeKey(), change.SerializeAsString(), 0);
}

// One path as it stands.
struct Found {
  std::optional<TableValue> file;
  std::optional<TableValue> mark;
  std::optional<TableValue> first_below;  // looked for only where there is neither
  std::optional<V2Mark> ttl;              // of a file: its lease, unless v3 has given it another since

  bool exists() const { return file || mark || first_below; }
  bool is_dir() const { return !file && exists(); }
};

std::optional<TableValue> FirstBelow(const std::string& path, TableTxn* txn) {
  std::optional<TableValue> first;
  const auto take = [&first](std::string_view, const TableValue& value) {
    first = value;
    return false;
  };
  txn->Visit(Space::kEtcd, BelowV2Path(path), take);
  if (!first) txn->Visit(Space::kSystem, V2DirectoryKey(BelowV2Path(path)), take);
  return first;
}

Found FindV2Node(const std::string& path, TableTxn* txn) {
  Found found;
  found.file = txn->Get(Space::kEtcd, path);
  if (found.file) {
    const std::optional<TableValue> ttl = txn->Get(Space::kSystem, V2TtlKey(path));
    if (ttl) found.ttl = ParseMark(*ttl);
    return found;
  }
  found.mark = txn->Get(Space::kSystem, V2DirectoryKey(path));
  if (!found.mark) found.first_below = FirstBelow(path, txn);
  return found;
}

V2Node Describe(const std::string& path, const Found& found) {
  V2Node node;
  node.set_path(path);
  node.set_dir(found.is_dir());
  const TableValue& value = found.file ? *found.file : found.mark ? *found.mark : *found.first_below;
  node.set_created(value.create_revision.value());
  node.set_modified(value.mod_revision.value());
  if (found.file) {
    node.set_value(*value.bytes);
    if (found.ttl && found.ttl->lease() == value.lease) node.set_expires_ms(found.ttl->expires_ms());
  } else if (found.mark) {
    node.set_expires_ms(ParseMark(value).expires_ms());
  }
  return node;
}

void Refuse(int error, std::string cause, V2Result* result) {
  result->set_error(error);
  result->set_cause(std::move(cause));
}

bool Compares(const V2Command& command) { return command.has_prev_value() || command.prev_index() != 0; }

// False, and the error is in `result`: the node is not as the command wants it.
bool Compare(const V2Command& command, const Found& found, V2Result* result) {
  if (found.is_dir()) {
    Refuse(kV2NotFile, command.path(), result);
    return false;
  }
  const uint64_t index = static_cast<uint64_t>(found.file->mod_revision.value());
  std::string cause;
  if (command.has_prev_value() && command.prev_value() != *found.file->bytes) {
    cause = absl::StrCat("[", command.prev_value(), " != ", *found.file->bytes, "]");
  }
  if (command.prev_index() != 0 && command.prev_index() != index) {
    absl::StrAppend(&cause, cause.empty() ? "[" : " [", command.prev_index(), " != ", index, "]");
  }
  if (cause.empty()) return true;
  Refuse(kV2CompareFailed, std::move(cause), result);
  return false;
}

// Whether a node may be made there: every parent is a directory, or nothing yet.
bool ParentsAreDirectories(std::string_view path, TableTxn* txn, V2Result* result) {
  for (std::string_view at = ParentOfV2Path(path); at != "/"; at = ParentOfV2Path(at)) {
    if (!txn->Get(Space::kEtcd, at)) continue;
    Refuse(kV2NotDirectory, std::string(at), result);
    return false;
  }
  return true;
}

void MarkParents(std::string_view path, TableTxn* txn) {
  for (std::string_view at = ParentOfV2Path(path); at != "/"; at = ParentOfV2Path(at)) {
    const std::string key = V2DirectoryKey(at);
    if (txn->Get(Space::kSystem, key)) return;  // those above it were marked when it was
    txn->Put(Space::kSystem, key, "", 0);
  }
}

// Takes away all below a path, with the leases that v2 gave; `keep_lease` ends by itself.
void DeleteBelow(const std::string& path, int64_t keep_lease, TableTxn* txn) {
  const std::string below = BelowV2Path(path);
  std::vector<int64_t> leases;
  txn->ChangeEach(Space::kEtcd, below, [txn](const std::string& key) { txn->Delete(Space::kEtcd, key); });
  for (const std::string& prefix : {V2TtlKey(below), V2DirectoryKey(below)}) {
    txn->Visit(Space::kSystem, prefix, [&leases](std::string_view /*key*/, const TableValue& value) {
      if (const int64_t lease = ParseMark(value).lease(); lease != 0) leases.push_back(lease);
      return true;
    });
    txn->ChangeEach(Space::kSystem, prefix,
                    [txn](const std::string& key) { txn->Delete(Space::kSystem, key); });
  }
  for (const int64_t lease : leases) {
    if (lease != keep_lease) txn->EndLease(lease);
  }
}

// Takes away the record under `key` with its lease.
void DeleteMark(const std::string& key, TableTxn* txn) {
  const std::optional<TableValue> value = txn->Get(Space::kSystem, key);
  if (!value) return;
  txn->Delete(Space::kSystem, key);
  if (const int64_t lease = ParseMark(*value).lease(); lease != 0) txn->EndLease(lease);
}

// Puts a mark in place of the former one.
void PutMark(const std::string& key, const V2Mark& mark, TableTxn* txn) {
  const std::optional<TableValue> former = txn->Get(Space::kSystem, key);
  txn->Put(Space::kSystem, key, mark.SerializeAsString(), mark.lease());
  if (!former) return;
  if (const int64_t lease = ParseMark(*former).lease(); lease != 0) txn->EndLease(lease);
}

// Whether the command may write `path`, where `found` stands.
bool MayWrite(const V2Command& command, const std::string& path, const Found& found, TableTxn* txn,
              V2Result* result) {
  const bool makes = command.kind() == V2Command::CREATE || command.kind() == V2Command::APPEND;
  if (makes && found.exists()) {
    Refuse(kV2KeyExists, path, result);
    return false;
  }
  if ((command.kind() == V2Command::UPDATE || Compares(command)) && !found.exists()) {
    Refuse(kV2KeyNotFound, path, result);
    return false;
  }
  if (Compares(command)) return Compare(command, found, result);
  const bool updates_dir = command.kind() == V2Command::UPDATE && command.value().empty();
  if (found.is_dir() && !updates_dir) {
    Refuse(kV2NotFile, path, result);
    return false;
  }
  return found.exists() || ParentsAreDirectories(path, txn, result);
}

void Write(const V2Command& command, TableTxn* txn, V2Result* result) {
  std::string path = command.path();
  if (command.kind() == V2Command::APPEND) {
    path = absl::StrCat(BelowV2Path(path), absl::StrFormat("%020d", txn->revision().value()));
  }
  if (path == "/") return Refuse(kV2RootReadOnly, "/", result);
  const Found found = FindV2Node(path, txn);
  if (!MayWrite(command, path, found, txn, result)) return;

  V2Mark mark;
  if (command.has_ttl_s()) {
    mark.set_lease(txn->GrantLease(std::max<int64_t>(command.ttl_s(), 1)));
    mark.set_expires_ms(command.expires_ms());
  }
  MarkParents(path, txn);
  const bool dir = command.kind() == V2Command::UPDATE ? found.is_dir() : command.dir();
  V2Node* node = result->mutable_node();
  node->set_path(path);
  node->set_dir(dir);
  node->set_created(txn->revision().value());
  node->set_modified(txn->revision().value());
  node->set_expires_ms(mark.expires_ms());
  if (dir) {
    txn->Delete(Space::kEtcd, path);
    DeleteMark(V2TtlKey(path), txn);
    PutMark(V2DirectoryKey(path), mark, txn);
    if (found.mark) node->set_created(found.mark->create_revision.value());
  } else {
    const std::string& value = command.refresh() ? *found.file->bytes : command.value();
    txn->Put(Space::kEtcd, path, value, mark.lease());
    if (mark.lease() != 0) {
      PutMark(V2TtlKey(path), mark, txn);
    } else {
      DeleteMark(V2TtlKey(path), txn);
    }
    node->set_value(value);
    if (found.file) node->set_created(found.file->create_revision.value());
  }
  if (found.exists()) *result->mutable_previous() = Describe(path, found);
  constexpr std::string_view kActions[] = {"set", "create", "update", "create"};
  result->set_action(Compares(command) ? "compareAndSwap" : std::string(kActions[command.kind()]));
  RecordChange(result->action(), path, dir, command.refresh(), txn);
}

void Delete(const V2Command& command, TableTxn* txn, V2Result* result) {
  const std::string& path = command.path();
  if (path == "/") return Refuse(kV2RootReadOnly, "/", result);
  const Found found = FindV2Node(path, txn);
  if (!found.exists()) return Refuse(kV2KeyNotFound, path, result);
  if (Compares(command) && !Compare(command, found, result)) return;
  if (found.is_dir()) {
    if (!command.dir() && !command.recursive()) return Refuse(kV2NotFile, path, result);
    if (!command.recursive() && FirstBelow(path, txn)) return Refuse(kV2DirectoryNotEmpty, path, result);
    DeleteBelow(path, 0, txn);
    DeleteMark(V2DirectoryKey(path), txn);
  } else {
    txn->Delete(Space::kEtcd, path);
    DeleteMark(V2TtlKey(path), txn);
  }
  *result->mutable_previous() = Describe(path, found);
  V2Node* node = result->mutable_node();
  node->set_path(path);
  node->set_dir(found.is_dir());
  node->set_created(result->previous().created());
  node->set_modified(txn->revision().value());
  result->set_action(Compares(command) ? "compareAndDelete" : "delete");
  RecordChange(result->action(), path, found.is_dir(), false, txn);
}

}  // namespace

void ApplyV2Command(const V2Command& command, TableTxn* txn, V2Result* result) {
  if (!IsV2Path(command.path()) || !V2Command::Kind_IsValid(command.kind())) {
    return Refuse(kV2InvalidField, command.path(), result);
  }
  if (command.kind() == V2Command::DELETE) return Delete(command, txn, result);
  Write(command, txn, result);
}

void ExpireV2Records(std::span<const std::string> keys, TableTxn* txn) {
  for (const std::string& key : keys) {
    std::string_view below;
    const std::optional<V2Record> record = ParseV2Key(key, &below);
    CAIRN_CHECK(record == V2Record::kDirectory || record == V2Record::kTtl) << "no such record has a lease";
    const std::string path(below);
    const bool dir = record == V2Record::kDirectory;
    const std::optional<TableValue> value = txn->Get(Space::kSystem, key);
    CAIRN_CHECK(value.has_value()) << "a lease held a record that is not there";
    if (dir) DeleteBelow(path, ParseMark(*value).lease(), txn);
    txn->Delete(Space::kSystem, key);
    RecordChange("expire", path, dir, false, txn);
  }
}

void NeedsOf(const V2PathUse& use, NeedVisitor visit) {
  const bool is_root = use.path.ends_with('/');
  if (!is_root) visit({use.writes ? Need::Kind::kWrite : Need::Kind::kRead, use.path});
  const std::string below = std::string(use.path).append(is_root ? "" : "/");
  visit({use.writes ? Need::Kind::kWritePrefix : Need::Kind::kReadPrefix, below});
}

// The answer to a write shows the former node, so a write also reads.
void NeedsOf(const internal::V2Command& command, NeedVisitor visit) {
  visit({Need::Kind::kEverythingBeforeGrants});
  NeedsOf(V2PathUse{command.path(), /*writes=*/true}, visit);
  NeedsOf(V2PathUse{command.path(), /*writes=*/false}, visit);
}

// A change writes the key and a record of the change.
uint64_t SpaceCost(const internal::V2Command& command) {
  if (command.kind() == internal::V2Command::DELETE) return 0;
  return 2 * (kPutOverhead + command.path().size()) + command.value().size() +
         (command.has_ttl_s() ? kLeaseOverhead : 0);
}

}  // namespace cairn::storage
