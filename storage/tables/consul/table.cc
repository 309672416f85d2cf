// Connects Consul's table to the store.
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/tables/consul/consul_records.h"
#include "storage/tables/consul/consul_rules.h"
#include "storage/tables/consul/pending_keys.h"
#include "storage/tables/consul/session_rules.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {
namespace {

class ParsedConsulCommand final : public TableCommandOf<internal::ConsulCommand, &internal::Command::consul> {
 public:
  ClientError Apply(std::string_view user, TableTxn* txn, std::string* body) const override {
    const internal::ConsulResult result = ApplyConsulCommand(message(), txn, user);
    if (body != nullptr) result.AppendToString(body);
    return ClientError::kOk;
  }
  void VisitNeeds(NeedVisitor visit) const override { NeedsOf(message(), visit); }
  uint64_t Cost() const override { return SpaceCost(message()); }
  void VisitGrowth(GrowthVisitor visit) const override {
    for (const internal::ConsulOp& op : message().txn().ops()) {
      const bool sets_value =
          op.verb() == internal::CONSUL_VERB_SET || op.verb() == internal::CONSUL_VERB_CAS ||
          op.verb() == internal::CONSUL_VERB_LOCK || op.verb() == internal::CONSUL_VERB_UNLOCK;
      if (sets_value) visit(Growth::Put(op.key(), op.value().size()));
    }
  }
  Holdings AddedHoldings(FindRecord /*find*/) const override {
    return message().has_create_session() ? HoldingsOf(message().create_session().session()) : Holdings();
  }
  bool IsUrgent() const override { return message().has_end_session() || message().has_raise_fence(); }
};

}  // namespace

extern const TableRules kConsulRules = {
    .field = internal::Command::kConsul,
    .parse = ParsedConsulCommand::Parse<ParsedConsulCommand>,
    .leased_tables = {kConsulTable},
    .expire = ExpireConsulRecords,
    .may_have_grace = IsConsulSessionKey,
    .grace_s = GraceOfConsulSessionS,
    .followed_table = kInstanceTable,
    .on_changed = OnInstanceChanged,
    .dependants = [](std::string_view instance_key) { return ConsulInstanceKey(instance_key, ""); },
    .on_etcd_key_deleted = ForgetKeyMark,
    .sessions = {.held = [](std::string_view session) { return ConsulHeldKey(session, ""); },
                 .creator = [](std::string_view session) { return ConsulCreatorKey(session, ""); }},
};

internal::Command CommandOf(const internal::ConsulCommand& part) {
  internal::Command command;
  part.SerializeToString(command.mutable_consul());
  return command;
}

}  // namespace cairn::storage
