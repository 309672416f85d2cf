#include "storage/tables/zookeeper/repair_rules.h"

#include <string>
#include <string_view>

#include "common/zookeeper/paths.h"
#include "storage/tables/zookeeper/node_writes.h"

namespace cairn::zookeeper {
namespace {

constexpr int kNodesPerRepair = 1'000;
constexpr size_t kBytesPerRepair = 4 << 20;

// Returns the path of the first child whose name follows `after`, or an empty text.
std::string ChildAfter(storage::TableReader& tables, std::string_view parent, std::string_view after) {
  std::string child;
  VisitChildren(tables, parent, after, [&](std::string_view name) {
    if (name != after) child = ChildOf(parent, name);
    return child.empty();
  });
  return child;
}

std::string FirstLeafOf(storage::TableReader& tables, std::string path) {
  for (std::string child; !(child = ChildAfter(tables, path, "")).empty();) path.swap(child);
  return path;
}

// The node `path` need not exist any more.
std::string NextInRepair(storage::TableReader& tables, std::string_view path) {
  std::string sibling = ChildAfter(tables, ParentOf(path), NameOf(path));
  return sibling.empty() ? std::string(ParentOf(path)) : FirstLeafOf(tables, std::move(sibling));
}

}  // namespace

void ApplyRepair(const internal::ZooKeeperCommand::Repair& repair, storage::TableTxn* txn,
                 internal::ZooKeeperResult* result) {
  using internal::ZooKeeperResult;
  if (FindMeta(*txn).import_id() != 0) return result->set_status(ZooKeeperResult::IMPORTING);
  const std::string& top = repair.path();
  if (!FindNode(*txn, top).has_value()) return result->set_status(ZooKeeperResult::NO_NODE);
  const bool deletes = repair.acl().empty();
  // A deletion always begins at the first leaf, because clients may have created nodes since the last step.
  const bool continues =
      !deletes && repair.after() != top && IsValidPath(repair.after()) && IsWithin(repair.after(), top);
  std::string path = top;
  if (repair.recursive()) path = continues ? NextInRepair(*txn, repair.after()) : FirstLeafOf(*txn, top);

  const Identities none;
  const Author author{.asker = {none, /*passes_acls=*/true}};
  TreeWriter tree(txn);
  size_t bytes = 0;
  for (int visited = 1;; ++visited) {
    std::string answer;
    JuteWriter body(&answer);
    // The writer refuses the nodes of /zookeeper, and nodes that a client has deleted since the last step.
    const Operation change{.op = deletes ? Op::kDelete : Op::kSetAcl, .path = path, .acl = repair.acl()};
    const Code code = tree.Write({.operation = change}, author, body);
    txn->EndRevision();
    if (code == Code::kNotEmpty) return result->set_status(ZooKeeperResult::NOT_EMPTY);
    if (code == Code::kOk) result->set_repaired_nodes(result->repaired_nodes() + 1);
    if (path == top) return;
    bytes += path.size() + repair.acl().size();
    if (visited >= kNodesPerRepair || bytes + tree.copied_bytes() >= kBytesPerRepair)
      return result->set_path(path);
    path = NextInRepair(*txn, path);
  }
}

}  // namespace cairn::zookeeper
