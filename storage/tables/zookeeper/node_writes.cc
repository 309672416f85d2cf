#include "storage/tables/zookeeper/node_writes.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_format.h"
#include "common/check.h"
#include "common/zookeeper/paths.h"

namespace cairn::zookeeper {
namespace {

constexpr int64_t kMaxNodeTtlMs = (int64_t{1} << 40) - 1;
// Bounds the time and the memory that the multis of one command take. A multi can name a large node in each
// part, and each part copies that node.
constexpr size_t kMaxMultiNodeBytes = 256 << 20;
constexpr size_t kMaxMultiCopiedBytes = 16 << 20;
constexpr size_t kMaxMultiParts = 10'000;

// For kDefaultMaxEphemerals nodes or fewer. It rises with a higher limit.
constexpr size_t kMaxEphemeralKeyBytes = 8 << 20;

bool HasParentPath(std::string_view path) {
  return path.find('/') != std::string_view::npos && path.find('\0') == std::string_view::npos;
}

bool HasValidMode(const Operation& create) {
  if (create.mode < CreateMode::kPersistent || create.mode > CreateMode::kTtlSequential) return false;
  const bool has_ttl = create.mode == CreateMode::kTtl || create.mode == CreateMode::kTtlSequential;
  if (has_ttl != (create.op == Op::kCreateTtl)) return false;
  return !has_ttl || (create.ttl_ms > 0 && create.ttl_ms <= kMaxNodeTtlMs);
}

NodeRecord::Kind KindOfCreate(const Operation& create) {
  if (create.op == Op::kCreateContainer) return NodeRecord::CONTAINER;
  if (create.op == Op::kCreateTtl) return NodeRecord::TTL;
  const bool is_ephemeral =
      create.mode == CreateMode::kEphemeral || create.mode == CreateMode::kEphemeralSequential;
  return is_ephemeral ? NodeRecord::EPHEMERAL : NodeRecord::PERSISTENT;
}

void SetNodeData(const Buffer& data, int64_t zxid, int64_t unix_ms, NodeRecord* node) {
  node->mutable_data()->assign(data.value_or(std::string_view()));
  node->set_null_data(!data.has_value());
  node->set_mzxid(zxid);
  node->set_mtime_ms(unix_ms);
}

bool VersionFits(int32_t expected, int32_t version) { return expected == kAnyVersion || expected == version; }

// The version wraps like Java's int, and skips the number that matches any version.
int32_t NextNodeVersion(int32_t version) {
  const auto next = static_cast<int32_t>(static_cast<uint32_t>(version) + 1);
  return next == kAnyVersion ? 0 : next;
}

}  // namespace

Code TreeWriter::Write(const Request& request, const Author& author, JuteWriter& body) {
  if (request.operation.op != Op::kMulti) return WritePart(request.operation, author, body);
  WriteMulti(request.parts, author, body);
  return Code::kOk;  // A multi reports its errors in the body.
}

void TreeWriter::WriteMulti(std::span<const Operation> parts, const Author& author, JuteWriter& body) {
  const size_t begin = body.size();
  const size_t copied_before = copied_bytes_;
  tables_.Hold();
  for (size_t at = 0; at < parts.size(); ++at) {
    const Operation& part = parts[at];
    const bool answers_stat = part.is_create() && part.op != Op::kCreate;
    WriteMultiHeader({.op = answers_stat ? Op::kCreate2 : part.op}, body);
    const bool is_too_large = parts.size() > kMaxMultiParts ||
                              tables_.held_read_bytes() > kMaxMultiNodeBytes ||
                              copied_bytes_ - copied_before > kMaxMultiCopiedBytes;
    if (is_too_large) reached_limit_ = internal::ZooKeeperResult::MULTI;
    const Code code = is_too_large ? Code::kBadArguments : WritePart(part, author, body);
    if (code == Code::kOk) continue;
    tables_.Discard();
    body.Truncate(begin);
    for (size_t i = 0; i < at; ++i) WriteMultiError(Code::kOk, body);
    WriteMultiError(code, body);
    for (size_t i = at + 1; i < parts.size(); ++i) WriteMultiError(Code::kRuntimeInconsistency, body);
    break;
  }
  tables_.Commit();
  held_ephemerals_ = {};
  WriteMultiHeader(kEndOfMulti, body);
}

Code TreeWriter::WritePart(const Operation& part, const Author& author, JuteWriter& body) {
  if (part.is_create()) return Create(part, author, body);
  return part.op == Op::kDelete ? Delete(part, author) : Change(part, author, body);
}

Code TreeWriter::Create(const Operation& create, const Author& author, JuteWriter& body) {
  if (!HasValidMode(create) || !HasParentPath(create.path)) return Code::kBadArguments;
  std::optional<std::string> acl = AclToStore(create.acl, author);
  if (!acl.has_value()) return Code::kInvalidAcl;
  const std::string_view parent_path = ParentOf(create.path);
  const std::optional<NodeRecord> parent = FindNode(tables_, parent_path);
  if (!parent.has_value()) return Code::kNoNode;
  if (!AclAllows(parent->acl(), kMayCreate, author.asker)) return Code::kNoAuth;
  ChildrenRecord siblings = FindChildren(tables_, parent_path, *parent);
  std::string path(create.path);
  if (create.is_sequential()) absl::StrAppendFormat(&path, "%010d", static_cast<int32_t>(siblings.created()));
  if (!IsValidPath(path)) return Code::kBadArguments;
  if (FindNode(tables_, path).has_value()) return Code::kNodeExists;
  if (IsWithin(path, kReservedPath)) return Code::kBadArguments;
  if (parent->kind() == NodeRecord::EPHEMERAL) return Code::kNoChildrenForEphemerals;

  NodeRecord node;
  SetNodeData(create.data, zxid(), author.unix_ms, &node);
  node.set_acl(*std::move(acl));
  node.set_kind(KindOfCreate(create));
  node.set_czxid(zxid());
  node.set_ctime_ms(author.unix_ms);
  const bool is_ephemeral = node.kind() == NodeRecord::EPHEMERAL;
  if (is_ephemeral && !AdmitEphemeral(author, NodeKey(path).size())) return Code::kQuotaExceeded;
  if (is_ephemeral) node.set_owner(author.session);
  if (node.kind() == NodeRecord::TTL) node.set_ttl_ms(create.ttl_ms);
  tables_.Put(NodeKey(path), node.SerializeAsString(), is_ephemeral ? author.lease : 0);
  if (node.kind() == NodeRecord::CONTAINER || node.kind() == NodeRecord::TTL) tables_.Put(SweepKey(path), "");
  siblings.set_created(siblings.created() + 1);
  siblings.set_count(siblings.count() + 1);
  siblings.set_pzxid(zxid());
  tables_.Put(ChildrenKey(parent_path), siblings.SerializeAsString());

  body.String(path);
  if (create.op != Op::kCreate) WriteStat(StatOf(node, FindChildren(tables_, path, node)), body);
  return Code::kOk;
}

std::optional<std::string> TreeWriter::AclToStore(std::string_view requested, const Author& author) {
  bool is_too_long = false;
  std::optional<std::string> acl =
      StoredAcl(requested, author.asker.identities, &spare_acl_bytes_, &is_too_long);
  if (is_too_long) reached_limit_ = internal::ZooKeeperResult::OWN_ACL_ENTRIES;
  return acl;
}

bool TreeWriter::AdmitEphemeral(const Author& author, size_t key_bytes) {
  const uint64_t max_key_bytes = uint64_t{kMaxEphemeralKeyBytes} *
                                 std::max(author.max_ephemerals, kDefaultMaxEphemerals) /
                                 kDefaultMaxEphemerals;
  // The lease also holds the session's own record.
  const storage::LeaseSize stored = txn_->SizeOfLease(author.lease);
  if (stored.keys + held_ephemerals_.keys > author.max_ephemerals ||
      stored.key_bytes + held_ephemerals_.key_bytes + key_bytes > max_key_bytes) {
    reached_limit_ = internal::ZooKeeperResult::EPHEMERALS;
    return false;
  }
  if (tables_.holds()) {
    ++held_ephemerals_.keys;
    held_ephemerals_.key_bytes += key_bytes;
  }
  return true;
}

Code TreeWriter::Delete(const Operation& deletion, const Author& author) {
  const std::string_view path = deletion.path;
  if (!HasParentPath(path) || path == kRootPath || IsWithin(path, kReservedPath)) return Code::kBadArguments;
  const std::optional<NodeRecord> parent = FindNode(tables_, ParentOf(path));
  if (!parent.has_value()) return Code::kNoNode;
  if (!AclAllows(parent->acl(), kMayDelete, author.asker)) return Code::kNoAuth;
  const std::optional<NodeRecord> node = FindNode(tables_, path);
  if (!node.has_value()) return Code::kNoNode;
  if (!VersionFits(deletion.version, node->version())) return Code::kBadVersion;
  if (FindChildren(tables_, path, *node).count() > 0) return Code::kNotEmpty;
  Remove(path);
  return Code::kOk;
}

void TreeWriter::Remove(std::string_view path) {
  tables_.Delete(NodeKey(path));
  tables_.Delete(ChildrenKey(path));
  tables_.Delete(SweepKey(path));
  // The parent has had a child, so its record of children exists and needs no node for its defaults.
  ChildrenRecord siblings = FindChildren(tables_, ParentOf(path), NodeRecord::default_instance());
  CAIRN_CHECK(siblings.count() > 0) << "a node's parent has no children";
  siblings.set_count(siblings.count() - 1);
  siblings.set_pzxid(zxid());
  tables_.Put(ChildrenKey(ParentOf(path)), siblings.SerializeAsString());
}

// Handles setData, setACL and check.
Code TreeWriter::Change(const Operation& change, const Author& author, JuteWriter& body) {
  const bool sets_acl = change.op == Op::kSetAcl;
  const bool only_checks = change.op == Op::kCheck;
  if (!IsValidPath(change.path) || (!only_checks && IsWithin(change.path, kReservedPath)))
    return Code::kBadArguments;
  std::optional<std::string> acl;
  if (sets_acl) acl = AclToStore(change.acl, author);
  if (sets_acl && !acl.has_value()) return Code::kInvalidAcl;
  std::optional<NodeRecord> node = FindNode(tables_, change.path);
  if (!node.has_value()) return Code::kNoNode;
  const int32_t permission_to_set = sets_acl ? kMayAdmin : kMayWrite;
  if (!AclAllows(node->acl(), only_checks ? kMayRead : permission_to_set, author.asker)) return Code::kNoAuth;
  if (!VersionFits(change.version, sets_acl ? node->aversion() : node->version())) return Code::kBadVersion;
  if (only_checks) return Code::kOk;

  copied_bytes_ += sets_acl ? node->data().size() : node->acl().size();
  if (acl.has_value()) {
    node->set_acl(*std::move(acl));
    node->set_aversion(NextNodeVersion(node->aversion()));
  } else {
    SetNodeData(change.data, zxid(), author.unix_ms, &*node);
    node->set_version(NextNodeVersion(node->version()));
  }
  // An ephemeral node stays with its owner, whoever changes it.
  const std::string key = NodeKey(change.path);
  std::optional<storage::TableValue> before;
  if (node->kind() == NodeRecord::EPHEMERAL) before = tables_.Get(storage::Space::kSystem, key);
  tables_.Put(key, node->SerializeAsString(), before.has_value() ? before->lease : 0);
  WriteStat(StatOf(*node, FindChildren(tables_, change.path, *node)), body);
  return Code::kOk;
}

bool IsDue(storage::TableReader& tables, std::string_view path, int64_t unix_ms) {
  // The record of children is small, so it rules out most nodes without a read of their data.
  const ChildrenRecord children = FindChildren(tables, path, NodeRecord::default_instance());
  if (children.count() > 0) return false;
  const std::optional<NodeRecord> node = FindNode(tables, path);
  if (!node.has_value()) return false;
  if (node->kind() == NodeRecord::CONTAINER) return children.created() > 0;
  return node->kind() == NodeRecord::TTL && unix_ms - node->mtime_ms() > node->ttl_ms();
}

}  // namespace cairn::zookeeper
