// The keys and records of ZooKeeper's table. docs/formats.md has the layout.
//
// Thread safety: free functions.
#ifndef CAIRN_STORAGE_TABLES_ZOOKEEPER_RECORDS_H_
#define CAIRN_STORAGE_TABLES_ZOOKEEPER_RECORDS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/zookeeper/responses.h"
#include "proto/internal/zookeeper_records.pb.h"
#include "storage/ports/tables.h"

namespace cairn::zookeeper {

inline constexpr char kTable = 'z';
inline constexpr std::string_view kNodePrefix = "zn";
inline constexpr std::string_view kChildrenPrefix = "zc";
inline constexpr std::string_view kSessionPrefix = "zs";
inline constexpr std::string_view kSweepPrefix = "zx";  // marks containers and TTL nodes
inline constexpr std::string_view kMetaKey = "zm";

using NodeRecord = internal::ZooKeeperNode;
using ChildrenRecord = internal::ZooKeeperChildren;
using SessionRecord = internal::ZooKeeperSession;
using MetaRecord = internal::ZooKeeperMeta;

// The paths must be valid.
std::string NodeKey(std::string_view path);
std::string ChildrenKey(std::string_view path);
std::string SweepKey(std::string_view path);
std::string SessionKey(int64_t session);
std::string PathOfNodeKey(std::string_view key);
int64_t SessionOfKey(std::string_view key);
// Returns the prefixes of the keys of all nodes below `path`, or none if the path is not valid.
std::vector<std::string> PrefixesBelow(std::string_view path);

// These two also know the root and the nodes of /zookeeper, which exist without a record. FindNode() accepts
// any text as a path.
std::optional<NodeRecord> FindNode(storage::TableReader& tables, std::string_view path);
ChildrenRecord FindChildren(storage::TableReader& tables, std::string_view path, const NodeRecord& node);

struct StoredSession {
  SessionRecord record;
  int64_t lease = 0;
};
std::optional<StoredSession> FindSession(storage::TableReader& tables, int64_t session);
MetaRecord FindMeta(storage::TableReader& tables);

// Visits the names of a node's children from the name `from` on, in order, until `visit` returns false.
void VisitChildren(storage::TableReader& tables, std::string_view path, std::string_view from,
                   const std::function<bool(std::string_view name)>& visit);
// Counts all nodes below `path`, at any depth.
uint64_t CountDescendants(storage::TableReader& tables, std::string_view path);

Stat StatOf(const NodeRecord& node, const ChildrenRecord& children);
inline Buffer DataOf(const NodeRecord& node) { return node.null_data() ? Buffer() : Buffer(node.data()); }

}  // namespace cairn::zookeeper

#endif  // CAIRN_STORAGE_TABLES_ZOOKEEPER_RECORDS_H_
