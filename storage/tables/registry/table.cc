// Connects the registry's tables to the store.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/tables/registry/instance_change.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/registry_rules.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {
namespace {

Holdings AddedBy(const internal::RegistryCommand& command, FindRecord find) {
  Holdings added;
  for (const internal::RegistryCommand& step : command.steps().steps()) added = added + AddedBy(step, find);
  if (!command.has_register_() && !command.has_edit()) return added;
  const internal::InstanceKey& key = *InstanceNamedBy(command);
  const std::optional<TableValue> stored = find(InstanceKeyOf({key.namespace_(), key.service(), key.id()}));
  const internal::InstanceRecord record = stored ? ParseInstanceRecord(*stored) : internal::InstanceRecord();
  const Holdings before = stored ? HoldingsOfInstance(record) : Holdings();
  if (command.has_register_())
    return HoldingsOfInstance(command.register_().spec().size(), command.register_().checks_size()) - before;
  if (!stored) return {};
  const std::string& spec = command.edit().spec().empty() ? record.spec() : command.edit().spec();
  return HoldingsOfInstance(spec.size() + command.edit().fields().size(), record.checks_size()) - before;
}

bool OnlyRemoves(const internal::RegistryCommand& command) {
  return command.has_steps() ? std::ranges::all_of(command.steps().steps(), OnlyRemoves)
                             : command.has_deregister();
}

class ParsedRegistryCommand final
    : public TableCommandOf<internal::RegistryCommand, &internal::Command::registry> {
 public:
  ClientError Apply(std::string_view user, TableTxn* txn, std::string* body) const override {
    return WithResult<internal::RegistryResult>(body, [&](internal::RegistryResult* result) {
      return ApplyRegistryCommand(message(), txn, result, user);
    });
  }
  void VisitNeeds(NeedVisitor visit) const override { NeedsOf(message(), visit); }
  uint64_t Cost() const override { return SpaceCost(message()); }
  Holdings AddedHoldings(FindRecord find) const override { return AddedBy(message(), find); }
  bool Rewrites() const override { return !OnlyRemoves(message()); }
  // All of these commands have taken their turns in the registry's CommandPacer.
  bool IsUrgent() const override { return true; }
};

bool HasHeartbeats(std::string_view key, FindRecord find) {
  if (key[0] != kInstanceTable) return key[0] == kTtlCheckTable;
  // The lease of an expired instance only counts the time until its removal.
  const std::optional<TableValue> value = find(key);
  return value.has_value() && !ParseInstanceRecord(*value).expired();
}

}  // namespace

extern const TableRules kRegistryRules = {
    .field = internal::Command::kRegistry,
    .parse = ParsedRegistryCommand::Parse<ParsedRegistryCommand>,
    .leased_tables = {kInstanceTable, kQuietTable, kFlapTable, kCriticalTable, kTtlCheckTable,
                      kLastResortTable, kServiceCountTable, kRemovedTable},
    .expire = ExpireInstances,
    .rewritten_by_expiry = InstanceKeyOfLeased,
    .has_heartbeats = HasHeartbeats,
};

internal::Command CommandOf(const internal::RegistryCommand& part) {
  internal::Command command;
  part.SerializeToString(command.mutable_registry());
  return command;
}

}  // namespace cairn::storage
