// Connects the list of continuous backups to the store.
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "storage/tables/backups/backup_rules.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {
namespace {

class ParsedBackupCommand final : public TableCommandOf<internal::BackupCommand, &internal::Command::backup> {
 public:
  ClientError Apply(std::string_view /*user*/, TableTxn* txn, std::string* /*body*/) const override {
    return ApplyBackupCommand(message(), txn);
  }
  void VisitNeeds(NeedVisitor visit) const override { NeedsOf(message(), visit); }
  uint64_t Cost() const override { return SpaceCost(message()); }
  bool IsUrgent() const override { return true; }
  std::optional<std::string> AuditTarget() const override {
    const bool starts = message().has_start();
    return absl::StrCat(starts ? "start" : "end", " the continuous backup ",
                        absl::Hex(starts ? message().start().id() : message().end(), absl::kZeroPad16));
  }
};

}  // namespace

extern const TableRules kBackupRules = {
    .field = internal::Command::kBackup,
    .parse = ParsedBackupCommand::Parse<ParsedBackupCommand>,
    .leased_tables = {kRunningBackupTable},
    .expire = ExpireBackups,
};

internal::Command CommandOf(const internal::BackupCommand& part) {
  internal::Command command;
  part.SerializeToString(command.mutable_backup());
  return command;
}

}  // namespace cairn::storage
