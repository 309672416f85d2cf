#include "storage/tables/zookeeper/records.h"

#include <span>

#include "common/check.h"
#include "common/zookeeper/acl.h"
#include "common/zookeeper/paths.h"

namespace cairn::zookeeper {
namespace {

using storage::Space;

template <typename Record>
Record ParseRecord(const storage::TableValue& value) {
  Record record;
  CAIRN_CHECK(record.ParseFromString(*value.bytes)) << "a record of ZooKeeper's table does not parse";
  return record;
}

// The children that exist without a record, sorted.
std::span<const std::string_view> BuiltInChildren(std::string_view path) {
  static constexpr std::string_view kOfRoot[] = {"zookeeper"};
  static constexpr std::string_view kOfReserved[] = {"config", "quota"};
  if (path == kRootPath) return kOfRoot;
  if (path == kReservedPath) return kOfReserved;
  return {};
}

std::optional<NodeRecord> BuiltInNode(std::string_view path) {
  if (path == kRootPath || path == kReservedPath || path == "/zookeeper/quota") return NodeRecord();
  if (path != "/zookeeper/config") return std::nullopt;
  constexpr AclEntry kReadOnly[] = {{kMayRead, "world", "anyone"}};
  NodeRecord config;
  config.set_acl(EncodeAcl(kReadOnly));
  return config;
}

// The keys of a node's children continue with a NUL, and the keys of deeper nodes with a slash.
std::string PrefixBelow(std::string_view path, char next) {
  std::string prefix(kNodePrefix);
  if (path != kRootPath) prefix.append(path);
  prefix.push_back(next);
  return prefix;
}

}  // namespace

std::string NodeKey(std::string_view path) {
  std::string key(kNodePrefix);
  if (path == kRootPath) return key;
  key.append(path)[kNodePrefix.size() + path.rfind('/')] = '\0';
  return key;
}

std::string PathOfNodeKey(std::string_view key) {
  if (key == kNodePrefix) return std::string(kRootPath);
  std::string path(key.substr(kNodePrefix.size()));
  path[path.find('\0')] = '/';
  return path;
}

std::string ChildrenKey(std::string_view path) { return std::string(kChildrenPrefix).append(path); }

std::string SweepKey(std::string_view path) { return std::string(kSweepPrefix).append(path); }

std::string SessionKey(int64_t session) {
  std::string key(kSessionPrefix);
  JuteWriter(&key).Long(session);
  return key;
}

int64_t SessionOfKey(std::string_view key) { return JuteReader(key.substr(kSessionPrefix.size())).Long(); }

std::vector<std::string> PrefixesBelow(std::string_view path) {
  if (!IsValidPath(path)) return {};
  return {PrefixBelow(path, '\0'), PrefixBelow(path, '/')};
}

std::optional<NodeRecord> FindNode(storage::TableReader& tables, std::string_view path) {
  // Only a valid path has a record, and no other path without a NUL has the same key.
  if (!path.starts_with('/') || path.find('\0') != std::string_view::npos) return std::nullopt;
  const std::optional<storage::TableValue> value = tables.Get(Space::kSystem, NodeKey(path));
  return value.has_value() ? ParseRecord<NodeRecord>(*value) : BuiltInNode(path);
}

ChildrenRecord FindChildren(storage::TableReader& tables, std::string_view path, const NodeRecord& node) {
  if (const auto value = tables.Get(Space::kSystem, ChildrenKey(path)))
    return ParseRecord<ChildrenRecord>(*value);
  ChildrenRecord children;
  children.set_count(static_cast<int32_t>(BuiltInChildren(path).size()));
  children.set_pzxid(node.czxid());
  return children;
}

std::optional<StoredSession> FindSession(storage::TableReader& tables, int64_t session) {
  const std::optional<storage::TableValue> value = tables.Get(Space::kSystem, SessionKey(session));
  if (!value.has_value()) return std::nullopt;
  return StoredSession{ParseRecord<SessionRecord>(*value), value->lease};
}

MetaRecord FindMeta(storage::TableReader& tables) {
  const std::optional<storage::TableValue> value = tables.Get(Space::kSystem, kMetaKey);
  return value.has_value() ? ParseRecord<MetaRecord>(*value) : MetaRecord();
}

void VisitChildren(storage::TableReader& tables, std::string_view path, std::string_view from,
                   const std::function<bool(std::string_view name)>& visit) {
  std::span<const std::string_view> built_in = BuiltInChildren(path);
  bool goes_on = true;
  const auto visit_built_in_before = [&](std::optional<std::string_view> name) {
    for (; goes_on && !built_in.empty() && (!name || built_in.front() < *name);
         built_in = built_in.subspan(1))
      goes_on = built_in.front() < from || visit(built_in.front());
  };
  const std::string prefix = PrefixBelow(path, '\0');
  tables.VisitKeysFrom(Space::kSystem, prefix, std::string(prefix).append(from), [&](std::string_view key) {
    const std::string_view name = key.substr(prefix.size());
    visit_built_in_before(name);
    goes_on = goes_on && visit(name);
    return goes_on;
  });
  visit_built_in_before(std::nullopt);
}

uint64_t CountDescendants(storage::TableReader& tables, std::string_view path) {
  const size_t built_in =
      BuiltInChildren(path).size() + (path == kRootPath ? BuiltInChildren(kReservedPath).size() : 0);
  return built_in + tables.CountKeys(Space::kSystem, PrefixBelow(path, '\0')) +
         tables.CountKeys(Space::kSystem, PrefixBelow(path, '/'));
}

Stat StatOf(const NodeRecord& node, const ChildrenRecord& children) {
  // Each create and each delete of a child counts once in cversion.
  const uint32_t cversion = 2 * children.created() - static_cast<uint32_t>(children.count());
  return {.czxid = node.czxid(),
          .mzxid = node.mzxid(),
          .ctime_ms = node.ctime_ms(),
          .mtime_ms = node.mtime_ms(),
          .version = node.version(),
          .cversion = static_cast<int32_t>(cversion),
          .aversion = node.aversion(),
          .ephemeral_owner = node.owner(),
          .data_length = static_cast<int32_t>(node.data().size()),
          .children = children.count(),
          .pzxid = children.pzxid()};
}

}  // namespace cairn::zookeeper
