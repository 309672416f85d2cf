// Connects the configuration's tables to the store.
#include <cstdint>
#include <string>
#include <string_view>
#include <tuple>

#include "storage/tables/config/config_keys.h"
#include "storage/tables/config/config_rules.h"
#include "storage/tables/config/config_tables.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {
namespace {

class ParsedConfigCommand final : public TableCommandOf<internal::ConfigCommand, &internal::Command::config> {
 public:
  ClientError Apply(std::string_view user, TableTxn* txn, std::string* body) const override {
    return WithResult<internal::ConfigResult>(body, [&](internal::ConfigResult* result) {
      return ApplyConfigCommand(message(), txn, result, user);
    });
  }
  void VisitNeeds(NeedVisitor visit) const override { NeedsOf(message(), visit); }
  uint64_t Cost() const override { return SpaceCost(message()); }
  // A rollback or a removal of items adds a release, but no item. Both must work in an emergency.
  void VisitGrowth(GrowthVisitor visit) const override {
    const v1::ConfigEdit& edit = message().publish().edit();
    const bool only_removes = !edit.remove().empty() && edit.set().empty() && !edit.has_schema();
    if (Cost() != 0 && !message().publish().has_restore() && !only_removes)
      visit({Space::kSystem, ConfigHeadKey(message().namespace_()), Cost()});
  }
  // It can be a little too high, which only an edit at the very limit notices.
  Holdings AddedHoldings(FindRecord find) const override {
    if (!message().has_edit_draft()) return {};
    const auto& [name_space, draft] = std::tie(message().namespace_(), message().edit_draft().draft());
    const v1::ConfigEdit& edit = message().edit_draft().edit();
    const int items = edit.set_size() + edit.remove_size();
    Holdings added = HoldingsOfDraft(static_cast<uint64_t>(items), edit.ByteSizeLong());
    if (!find(ConfigDraftKey(name_space, draft)).has_value()) return added;
    added = added - HoldingsOfDraft(0, 0);
    for (const v1::ConfigItem& item : edit.set()) {
      if (const std::optional<TableValue> former = find(ConfigDraftItemKey(name_space, draft, item.key())))
        added.bytes -= static_cast<int64_t>(kPutOverhead + former->bytes->size());
    }
    return added;
  }
  bool IsMembersReport() const override { return message().has_totals() || message().has_claim_place(); }
};

}  // namespace

extern const TableRules kConfigRules = {
    .field = internal::Command::kConfig,
    .parse = ParsedConfigCommand::Parse<ParsedConfigCommand>,
    .quotas = {internal::QuotaRecord::CONFIG, ConfigTenantPrefixes},
};

internal::Command CommandOf(const internal::ConfigCommand& part) {
  internal::Command command;
  part.SerializeToString(command.mutable_config());
  return command;
}

}  // namespace cairn::storage
