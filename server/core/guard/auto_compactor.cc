#include "server/core/guard/auto_compactor.h"

#include <algorithm>
#include <utility>

#include "server/core/guard/space_alarm.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kLongestInterval = absl::Hours(1);
constexpr int kLooksPerInterval = 10;
constexpr absl::Duration kRevisionInterval = absl::Minutes(5);
constexpr absl::Duration kRevisionTurn = absl::Seconds(5);

absl::Duration IntervalOf(const AutoCompaction& options) {
  if (options.mode == AutoCompaction::Mode::kRevision) return kRevisionInterval;
  return std::min(options.period, kLongestInterval);
}

absl::Duration TurnOf(const AutoCompaction& options) {
  if (options.mode == AutoCompaction::Mode::kRevision) return kRevisionTurn;
  return IntervalOf(options) / kLooksPerInterval;
}

}  // namespace

AutoCompactor::AutoCompactor(const AutoCompaction& options, MemberKernel& kernel, Logger& log)
    : options_(options), kernel_(kernel), log_(log), interval_(IntervalOf(options)), turn_(TurnOf(options)) {}

void AutoCompactor::Start() {
  if (options_.mode == AutoCompaction::Mode::kOff) return;
  compacted_ = kernel_.store().compact_revision();
  compacted_at_ = kernel_.loop().Now() - interval_;
  samples_.push_back({kernel_.loop().Now(), kernel_.store().revision()});
  Wait();
}

void AutoCompactor::Wait() {
  timer_ = kernel_.loop().After(turn_, [this] { Turn(); });
}

void AutoCompactor::Turn() {
  const absl::Duration now = kernel_.loop().Now();
  if (kernel_.store().compact_revision() != compacted_) {
    compacted_ = kernel_.store().compact_revision();
    compacted_at_ = now;
  }
  const storage::Revision due =
      options_.mode == AutoCompaction::Mode::kPeriodic ? DueByTime(now) : DueByCount(now);
  if (due > compacted_ && kernel_.leader() == kernel_.self() && !proposing_) Compact(due);
  Wait();
}

bool AutoCompactor::IsTime(absl::Duration now) const {
  // A tenth of a turn for timers that come a little early or late.
  return now - compacted_at_ >= interval_ - turn_ / 10 || HasSpaceAlarm(kernel_.store());
}

storage::Revision AutoCompactor::DueByTime(absl::Duration now) {
  samples_.push_back({now, kernel_.store().revision()});
  const absl::Duration oldest = now - options_.period;
  while (samples_.size() > 1 && samples_[1].at <= oldest) samples_.pop_front();
  if (samples_.front().at > oldest || !IsTime(now)) return storage::Revision(0);
  return samples_.front().revision;
}

storage::Revision AutoCompactor::DueByCount(absl::Duration now) const {
  const int64_t due = std::max<int64_t>(kernel_.store().revision().value() - options_.revisions, 0);
  const bool twice_as_many = due - compacted_.value() >= options_.revisions;
  return storage::Revision(twice_as_many || IsTime(now) ? due : 0);
}

void AutoCompactor::Compact(storage::Revision at) {
  proposing_ = true;
  internal::Command command;
  command.mutable_compact()->set_revision(at.value());
  const absl::Duration now = kernel_.loop().Now();
  kernel_.Propose(kernel_.own(), std::move(command),
                  lifetime_.Guard([this, at, now](storage::Result&& result) {
                    proposing_ = false;
                    if (result.error == ClientError::kOk) {
                      compacted_ = at;
                      compacted_at_ = now;
                      log_.Info("compacted by itself", {{"revision", at.value()}});
                    } else if (result.error != ClientError::kCompacted) {
                      log_.Warn("automatic compaction failed and is tried again",
                                {{"revision", at.value()}, {"reason", InfoOf(result.error).text}});
                    }
                  }));
}

}  // namespace cairn::server
