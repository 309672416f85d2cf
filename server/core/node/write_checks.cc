#include "server/core/node/write_checks.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/format_bytes.h"
#include "storage/ports/need_text.h"
#include "storage/tables/all/all_tables.h"

namespace cairn::server {
namespace {

bool IsOverQuota(const storage::QuotaCharge& charge) {
  return charge.use->used_bytes + charge.use->proposed_bytes + charge.bytes > charge.use->quota.bytes();
}

std::string ExplainQuotaExcess(const storage::QuotaCharge& charge) {
  const ErrorInfo& info = InfoOf(ClientError::kQuotaExceeded);
  const auto size = [](uint64_t bytes) { return FormatBytes(static_cast<int64_t>(bytes)); };
  const storage::QuotaUse& use = *charge.use;
  return absl::StrCat(
      std::string(info.text), ": ", storage::DescribeQuota(use.quota), " holds ",
      size(use.used_bytes + use.proposed_bytes), " of ", size(use.quota.bytes()), ", and the write needs ",
      size(charge.bytes), ": ", std::string(info.next_step),
      use.quota.kind() == internal::QuotaRecord::CONFIG ? "; cairn config retention drops old releases" : "");
}

std::string ExplainHistoryExcess(const storage::QuotaUse& use) {
  return absl::StrCat(std::string(InfoOf(ClientError::kQuotaExceeded).text), ": ",
                      storage::DescribeQuota(use.quota), " has ",
                      FormatBytes(static_cast<int64_t>(use.history.disk)),
                      " of history, and the cluster is nearly full: write less often, or ask an operator to "
                      "compact the history");
}

}  // namespace

// No check waits, counts or audits, because the list can run twice. The member or its queue can still lack
// room for a write that passes.
ClientError WriteChecks::Refusal(Write& write) {
  using enum ClientError;
  auto& [caller, command, table, charges, work, cost, share] = write;
  if (table == nullptr && storage::IsTableCommand(command)) return kNotUtf8;
  if (const ClientError error = table ? rights_.Ask(caller, *table) : rights_.Ask(caller, command);
      error != kOk)
    return error;
  if (command.has_lease_grant() && caller.IsAtLimit(&Usage::leases)) return kLeaseLimit;
  if (ExceedsQuota(write)) return kQuotaExceeded;
  if (const ClientError error = commands_.MemberRefusal(command, table); error != kOk) return error;
  // No fence exists below that level.
  if (!command.fence().empty() && store().level() < storage::Level::kSafeChoices) return kLateWrite;
  if (NeedsHigherLevel(write)) return kLevelTooLow;
  if (!command.has_put() || command.put().ignore_value()) work = store().WorkOf(command);
  if (work.reads_too_much) return kWriteReadsTooMuch;
  if (!command.has_put() && admission() != nullptr && !admission()->HasMemoryFor(work))
    return work.deleted_keys != 0 ? kDeletionTooLarge : kLacksMemoryForValues;
  if (const ClientError error = store().CheckAlarms(command, table); error != kOk) return error;
  cost = table != nullptr ? table->Cost() : SpaceCost(command) + work.rewritten_bytes;
  if (!store().auth().quotas().empty() && QuotaWithTooMuchHistory(write) != nullptr) return kQuotaExceeded;
  if (caller.limiter() == nullptr) return kOk;
  share = shares_.Judge(caller, table, cost);
  return caller.limiter()->is_enforced() ? share.excess : kOk;
}

// Apply checks no quota, so the writes that other members have in flight can exceed one. It cannot check,
// because a table's rules cannot be undone halfway.
bool WriteChecks::ExceedsQuota(Write& write) const {
  if (store().auth().quotas().empty() || write.caller.is_member()) return false;
  write.charges = store().ChargesOf(write.command, write.table);
  return std::ranges::any_of(write.charges, IsOverQuota);
}

const storage::QuotaUse* WriteChecks::QuotaWithTooMuchHistory(const Write& write) const {
  if (write.caller.is_member() || write.cost == 0 || admission() == nullptr) return nullptr;
  const std::optional<storage::HistorySize> most = admission()->MostHistoryOfQuota(write.cost);
  return most.has_value() ? store().QuotaWithHistory(write.command, write.table, *most) : nullptr;
}

bool WriteChecks::NeedsHigherLevel(const Write& write) {
  // No command enters the log below the floor.
  const storage::Level level = std::max(store().level(), options_.floor_level);
  if (level == storage::kNewestLevel) return false;
  // Reflection costs memory, so only a cluster below the newest level builds this table.
  if (!levels_.has_value()) levels_.emplace(*internal::Command::descriptor());
  return levels_->Of(write.command) > level || (write.table != nullptr && write.table->NeededLevel() > level);
}

void WriteChecks::Propose(const Caller& caller, internal::Command& command, Kernel::Done& done) {
  using enum ClientError;
  std::unique_ptr<storage::TableCommand> table;
  if (storage::IsTableCommand(command)) table = storage::ParseTableCommand(command);
  if (!caller.fence().empty()) command.set_fence(std::string(caller.fence()));
  Write write{caller, command, table.get()};
  const ClientError error = Refusal(write);
  // The member's own commands raise and clear the alarms, so they never wait.
  if (error == kOk && (!waits_.HasWritesOf(caller) || caller.is_member())) return Accept(write, done);
  if (error == kNotUtf8 || caller.is_member()) return Refuse(write, error, done);

  const size_t bytes = command.ByteSizeLong() * (table == nullptr ? 1 : 2);
  waits_.Add(caller, error == kOk ? RefusalWaits::Kind::kLaterWrite : RefusalWaits::Kind::kRefusedWrite,
             bytes,
             [this, caller, command = std::move(command), table = std::move(table),
              done = std::move(done)](ClientError waited) mutable {
               Write again{caller, command, table.get()};
               const ClientError refusal = Refusal(again);
               if (refusal == kOk) return Accept(again, done);
               // A member with a full disk cannot catch up, and its clients must learn why.
               Refuse(again, waited == kOk || refusal == kNoSpace ? refusal : waited, done);
             });
}

void WriteChecks::Accept(Write& write, Kernel::Done& done) {
  if (write.command.has_lease_grant())
    lease_holders_.Add(write.caller, write.command.lease_grant().id(), done);
  if (write.share.excess != ClientError::kOk) write.caller.limiter()->CountOtherExcess();
  shares_.Reserve(write.caller, write.share.added, done);
  if (!write.charges.empty()) {
    for (const storage::QuotaCharge& charge : write.charges) charge.use->proposed_bytes += charge.bytes;
    done = [charges = std::move(write.charges), done = std::move(done)](storage::Result&& result) mutable {
      for (const storage::QuotaCharge& charge : charges) charge.use->proposed_bytes -= charge.bytes;
      done(std::move(result));
    };
  }
  if (rights_.audit().Covers(write.caller, write.command) || write.caller.call_rights() != nullptr)
    AuditResult(write, done);
  const ClientError full = admission() != nullptr ? admission()->Admit(write.cost) : ClientError::kOk;
  if (full != ClientError::kOk) return done({.error = full});
  commands_.Add({write.caller, write.command, write.table, write.work.rewritten_bytes}, done);
}

void WriteChecks::Refuse(const Write& write, ClientError error, Kernel::Done& done) {
  storage::Result result{.error = error};
  if (storage::IsRefusal(error)) {
    // This check counts and audits the missing right.
    const auto needs = [&write](storage::NeedVisitor visit) {
      write.table ? storage::NeedsOf(*write.table, visit) : storage::NeedsOf(write.command, visit);
    };
    result.body = std::string(rights_.CheckAndExplain(write.caller, needs).message());
    return done(std::move(result));
  }
  if (error == ClientError::kLeaseLimit) write.caller.MayHold(&Usage::leases);  // Counts the excess.
  if (error == write.share.excess) write.caller.limiter()->CountOtherExcess();
  if (error == ClientError::kQuotaExceeded) {
    ++quota_refusals_;
    if (const auto charge = std::ranges::find_if(write.charges, IsOverQuota); charge != write.charges.end()) {
      result.body = ExplainQuotaExcess(*charge);
    } else if (const storage::QuotaUse* use = QuotaWithTooMuchHistory(write)) {
      result.body = ExplainHistoryExcess(*use);
    }
  }
  AuditResult(write, done);
  done(std::move(result));
}

// Makes `done` audit the write, and tell its call of a refusal by Apply.
void WriteChecks::AuditResult(const Write& write, Kernel::Done& done) {
  const auto& [caller, command, table, charges, work, cost, share] = write;
  // After each start, a member clears its own alarm without knowing whether the alarm stands.
  const bool changes_nothing =
      caller.is_member() && command.alarm_change().clear() && store().Alarms().empty();
  const bool is_audited = rights_.audit().Covers(caller, command) && !changes_nothing;
  if (!is_audited && caller.call_rights() == nullptr) return;
  done = [this, caller = write.caller, is_audited, is_auth = command.has_auth(),
          is_routine = Audit::IsRoutine(command), target = is_audited ? Audit::TargetOf(command, table) : "",
          done = std::move(done)](storage::Result&& result) mutable {
    // A change of users can fail with the same errors as a refusal.
    if (storage::IsRefusal(result.error) && !is_auth) {
      rights_.Refuse(caller, {result.error}, target);
    } else if (is_audited) {
      rights_.audit().Record(
          {caller, target, result.error, /*is_refusal=*/false, result.revision.value(), is_routine});
    }
    done(std::move(result));
  };
}

}  // namespace cairn::server
