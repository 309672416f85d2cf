#include "server/core/guard/history_relief.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace cairn::server {
namespace {

constexpr uint64_t kLowestMarkPercent = 70;
// The time between two compactions of a store that stays full, and after a failed proposal.
constexpr absl::Duration kReliefPause = absl::Seconds(2);

bool HasSpaceAlarm(const storage::Store& store) {
  const std::vector<etcdserverpb::AlarmMember> alarms = store.Alarms();
  return std::ranges::any_of(alarms, [](const auto& each) { return each.alarm() == etcdserverpb::NOSPACE; });
}

}  // namespace

HistoryRelief::HistoryRelief(bool is_on, Quota& quota, MemberKernel& kernel, Logger& log)
    : is_on_(is_on && quota.quota_bytes() != 0), quota_(quota), kernel_(kernel), log_(log) {}

uint64_t HistoryRelief::Mark() const {
  return std::max(Percent(kLowestMarkPercent), (least_used_ + quota_.quota_bytes()) / 2);
}

void HistoryRelief::Tick() {
  if (!is_on_) return;
  // A follower returns the space of the leader's compactions, too.
  if (quota_.used_bytes() >= Percent(kLowestMarkPercent)) kernel_.store().FreeSpace();
  Look(HasSpaceAlarm(kernel_.store()));
}

void HistoryRelief::Look(bool under_alarm) {
  storage::Store& store = kernel_.store();
  if (state_ == State::kProposing) return;
  if (state_ == State::kFreeing) {
    if (store.FreeSpace()) return;
    state_ = State::kWatching;
    quota_.Measure();
    least_used_ = quota_.used_bytes();
  }
  const uint64_t used = quota_.used_bytes();
  least_used_ = std::min({least_used_, used, quota_.quota_bytes()});
  if (kernel_.leader() != kernel_.self() || (used < Mark() && !under_alarm)) return;
  const bool pauses = under_alarm || has_failed_ || least_used_ >= Percent(90);
  if (pauses && kernel_.loop().Now() - tried_at_ < kReliefPause) return;
  // An earlier compaction may be returning enough space.
  if (store.FreeSpace()) return;

  const int64_t history = store.revision().value() - store.compact_revision().value();
  int64_t kept = used < Percent(80) ? history / 2 : history / 8;
  if (under_alarm || used >= Percent(90)) kept = 0;
  if (kept < history) Compact(storage::Revision(store.revision().value() - kept));
}

void HistoryRelief::Compact(storage::Revision at) {
  state_ = State::kProposing;
  tried_at_ = kernel_.loop().Now();
  internal::Command command;
  command.mutable_compact()->set_revision(at.value());
  auto on_result = [this, at, used = quota_.used_bytes()](storage::Result&& result) {
    has_failed_ = result.error != ClientError::kOk;
    state_ = has_failed_ ? State::kWatching : State::kFreeing;
    if (has_failed_ || !lines_.Allow(kernel_.loop().Now(), "relief")) return;
    log_.Info(
        "compacted early, because the store nears its quota: raise --quota-backend-bytes to keep more "
        "history",
        {{"revision", at.value()}, {"used_bytes", used}, {"not_logged", lines_.TakeSuppressed()}});
  };
  kernel_.Propose(kernel_.own(), std::move(command), lifetime_.Guard(std::move(on_result)));
}

}  // namespace cairn::server
