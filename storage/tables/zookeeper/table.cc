// Connects ZooKeeper's table to the store.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/zookeeper/requests.h"
#include "storage/ports/need_text.h"
#include "storage/tables/shared/table_rules.h"
#include "storage/tables/zookeeper/node_access.h"
#include "storage/tables/zookeeper/records.h"
#include "storage/tables/zookeeper/zookeeper_rules.h"

namespace cairn::storage {
namespace {

std::string TargetOfTreeImport(const internal::ZooKeeperCommand::Import& step) {
  using Import = internal::ZooKeeperCommand::Import;
  const std::string import = absl::StrCat("ZooKeeper import ", absl::Hex(step.id(), absl::kZeroPad16), ": ");
  if (step.nodes().empty()) return import + absl::AsciiStrToLower(Import::Step_Name(step.step()));
  return absl::StrCat(import, "write nodes from ", QuoteName(step.nodes(0).path()), " to ",
                      QuoteName(step.nodes().rbegin()->path()), ", ", step.nodes_size(), " in all");
}

std::string TargetOfTreeRepair(const internal::ZooKeeperCommand::Repair& repair) {
  return absl::StrCat(repair.acl().empty() ? "delete" : "set the ACL of", " ZooKeeper's node ",
                      QuoteName(repair.path()), repair.recursive() ? " and all nodes below it" : "");
}

// Returns one line for each write, and the audit log makes an event of each line. A target's size is limited,
// so a single target would hide most of a pipeline's writes.
std::string TargetsOfTreeWrites(std::string_view frames) {
  std::string lines;
  while (const std::optional<std::string_view> frame = zookeeper::TakeFrame(&frames)) {
    const std::optional<zookeeper::Request> request = zookeeper::DecodeRequest(*frame);
    if (!request.has_value() || !zookeeper::IsWrite(request->operation.op)) continue;
    const auto needs = [&request](NeedVisitor visit) { zookeeper::NeedsOfWrite(*request, visit); };
    absl::StrAppend(&lines, lines.empty() ? "" : "\n", DescribeNeeds(needs));
  }
  return lines;
}

// A node's record also holds its stat and its ACL, so new data can be that much larger without a charge. A
// create of a node that exists costs nothing for the same reason, and can fail with NodeExists as usual.
void GrowthOfOperation(const zookeeper::Operation& part, GrowthVisitor visit) {
  const bool changes = part.op == zookeeper::Op::kSetData || part.op == zookeeper::Op::kSetAcl;
  if (!(part.is_create() || changes) || !part.path.starts_with('/')) return;
  const std::string key = zookeeper::NodeKey(part.path);
  if (part.op == zookeeper::Op::kSetAcl) return visit({Space::kSystem, key, part.acl.size()});
  const size_t bytes = part.data.value_or("").size() + (changes ? 0 : part.acl.size());
  visit({Space::kSystem, key, QuotaBytesOf(key.size(), bytes), /*replaces=*/!part.is_sequential()});
}

void GrowthOfTreeCommand(const internal::ZooKeeperCommand& command, GrowthVisitor visit) {
  for (const internal::ZooKeeperCommand::Import::Node& node : command.import().nodes()) {
    if (!node.path().starts_with('/')) continue;
    const std::string key = zookeeper::NodeKey(node.path());
    visit({Space::kSystem, key, QuotaBytesOf(key.size(), node.data().size() + node.acl().size())});
  }
  std::string_view frames = command.requests().frames();
  while (const std::optional<std::string_view> frame = zookeeper::TakeFrame(&frames)) {
    const std::optional<zookeeper::Request> request = zookeeper::DecodeRequest(*frame);
    if (!request.has_value()) return;
    GrowthOfOperation(request->operation, visit);
    for (const zookeeper::Operation& part : request->parts) GrowthOfOperation(part, visit);
  }
}

// The record of a session comes after those of its ephemeral nodes.
void NoteSessionExpiry(std::string_view first, std::string_view last, size_t keys, TableTxn* txn) {
  if (!first.starts_with(zookeeper::kNodePrefix) || !last.starts_with(zookeeper::kSessionPrefix)) return;
  const int64_t id = zookeeper::SessionOfKey(last);
  const std::optional<zookeeper::StoredSession> session = zookeeper::FindSession(*txn, id);
  if (!session.has_value()) return;
  txn->Note({.type = "expiry.zookeeper-session",
             .name = zookeeper::PathOfNodeKey(first),
             .item = absl::StrCat("0x", absl::Hex(id)),
             .cause = absl::StrCat("its client was silent for ", session->record.timeout_ms(), " ms"),
             .count = keys - 1});
}

class ParsedZooKeeperCommand final
    : public TableCommandOf<internal::ZooKeeperCommand, &internal::Command::zookeeper> {
 public:
  ClientError Apply(std::string_view /*user*/, TableTxn* txn, std::string* body) const override {
    return WithResult<internal::ZooKeeperResult>(body, [&](internal::ZooKeeperResult* result) {
      ApplyZooKeeperCommand(message(), txn, result);
      return ClientError::kOk;
    });
  }
  void VisitNeeds(NeedVisitor visit) const override { NeedsOf(message(), visit); }
  uint64_t Cost() const override { return SpaceCost(message()); }
  void VisitGrowth(GrowthVisitor visit) const override { GrowthOfTreeCommand(message(), visit); }
  std::optional<std::string> AuditTarget() const override {
    if (message().has_import()) return TargetOfTreeImport(message().import());
    if (message().has_repair()) return TargetOfTreeRepair(message().repair());
    if (message().has_requests()) return TargetsOfTreeWrites(message().requests().frames());
    return std::nullopt;
  }
};

}  // namespace

extern const TableRules kZooKeeperRules = {
    .field = internal::Command::kZookeeper,
    .parse = ParsedZooKeeperCommand::Parse<ParsedZooKeeperCommand>,
    .leased_tables = {zookeeper::kTable},
    .expire = ExpireZooKeeperSession,
    .note_expiry = NoteSessionExpiry,
    .quotas = {internal::QuotaRecord::ZOOKEEPER, zookeeper::PrefixesBelow},
};

internal::Command CommandOf(const internal::ZooKeeperCommand& part) {
  internal::Command command;
  part.SerializeToString(command.mutable_zookeeper());
  return command;
}

}  // namespace cairn::storage
