// Changes ZooKeeper's tree. The checks run in ZooKeeper's order, so a request with two faults gets the same
// error.
//
// Thread safety: as TableTxn.
#ifndef CAIRN_STORAGE_TABLES_ZOOKEEPER_NODE_WRITES_H_
#define CAIRN_STORAGE_TABLES_ZOOKEEPER_NODE_WRITES_H_

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/zookeeper/requests.h"
#include "storage/tables/zookeeper/node_access.h"
#include "storage/tables/zookeeper/records.h"
#include "storage/tables/zookeeper/staged_tables.h"

namespace cairn::zookeeper {

inline constexpr uint32_t kDefaultMaxEphemerals = 10'000;

// On whose behalf a request writes, and when.
struct Author {
  Asker asker;
  int64_t session = 0;
  int64_t lease = 0;
  int64_t unix_ms = 0;
  uint32_t max_ephemerals = kDefaultMaxEphemerals;  // A session's nodes end in one step of the core loop.
};

class TreeWriter {
 public:
  explicit TreeWriter(storage::TableTxn* txn)
      : txn_(txn), tables_(txn), zxid_base_(FindMeta(*txn).zxid_base()) {}

  // The zxid that the next change gets.
  int64_t zxid() const { return txn_->revision().value() + zxid_base_; }

  // Writes the body of the answer if the result is kOk. Any other result changes nothing.
  Code Write(const Request& request, const Author& author, JuteWriter& body);
  // Deletes a node that exists and has no children, without any check.
  void Remove(std::string_view path);

  // A node's data and ACL share a record, so a change of one copies the other. This is the sum of those
  // copies.
  size_t copied_bytes() const { return copied_bytes_; }
  // The last limit that has refused a request.
  internal::ZooKeeperResult::Limit reached_limit() const { return reached_limit_; }

 private:
  void WriteMulti(std::span<const Operation> parts, const Author& author, JuteWriter& body);
  Code WritePart(const Operation& part, const Author& author, JuteWriter& body);
  Code Create(const Operation& create, const Author& author, JuteWriter& body);
  std::optional<std::string> AclToStore(std::string_view requested, const Author& author);
  // False if the session may own no further node.
  bool AdmitEphemeral(const Author& author, size_t key_bytes);
  Code Delete(const Operation& deletion, const Author& author);
  Code Change(const Operation& change, const Author& author, JuteWriter& body);

  storage::TableTxn* const txn_;
  StagedTables tables_;
  const int64_t zxid_base_;
  size_t spare_acl_bytes_ = 16 << 20;  // bounds what the scheme `auth` adds in one command
  size_t copied_bytes_ = 0;
  storage::LeaseSize held_ephemerals_;  // that the running multi creates
  internal::ZooKeeperResult::Limit reached_limit_ = internal::ZooKeeperResult::NO_LIMIT;
};

// True for an empty container that has had a child, and for an empty TTL node whose time has passed.
bool IsDue(storage::TableReader& tables, std::string_view path, int64_t unix_ms);

}  // namespace cairn::zookeeper

#endif  // CAIRN_STORAGE_TABLES_ZOOKEEPER_NODE_WRITES_H_
