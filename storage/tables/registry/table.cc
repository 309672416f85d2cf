// Connects the registry's tables to the store.
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/registry_rules.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {
namespace {

class ParsedRegistryCommand final
    : public TableCommandOf<internal::RegistryCommand, &internal::Command::registry> {
 public:
  ClientError Apply(std::string_view /*user*/, TableTxn* txn, std::string* body) const override {
    return WithResult<internal::RegistryResult>(
        body, [&](internal::RegistryResult* result) { return ApplyRegistryCommand(message(), txn, result); });
  }
  void VisitNeeds(NeedVisitor visit) const override { NeedsOf(message(), visit); }
  uint64_t Cost() const override { return SpaceCost(message()); }
  // All of these commands have taken their turns in the registry's CommandPacer.
  bool IsUrgent() const override { return true; }
};

}  // namespace

extern const TableRules kRegistryRules = {
    .field = internal::Command::kRegistry,
    .parse = ParsedRegistryCommand::Parse<ParsedRegistryCommand>,
    .leased_tables = {kInstanceTable, kQuietTable, kFlapTable, kCriticalTable, kTtlCheckTable,
                      kLastResortTable},
    .expire = ExpireInstances,
    .rewritten_by_expiry = InstanceKeyOfLeased,
};

internal::Command CommandOf(const internal::RegistryCommand& part) {
  internal::Command command;
  part.SerializeToString(command.mutable_registry());
  return command;
}

}  // namespace cairn::storage
