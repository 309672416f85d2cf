#include "server/core/kernel/fresh_reads.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/core/kernel/client_status.h"

namespace cairn::server {

using storage::Revision;

namespace {

constexpr absl::Duration kShortestWaitForLeader = absl::Seconds(1);

uint64_t CeilToMs(absl::Duration time) {
  return static_cast<uint64_t>(absl::ToInt64Milliseconds(time + absl::Nanoseconds(999'999)));
}

bool MayBeTooOld(const Kernel& kernel, const WantedFreshness& read) {
  return read.stale && read.max_age_ms != 0 && CeilToMs(kernel.StateAgeBound()) > read.max_age_ms;
}

}  // namespace

FreshReads::FreshReads(Kernel& kernel, const TableFeed& table, Limits limits)
    : kernel_(kernel), table_(table), limits_(limits) {}

FreshReads::~FreshReads() {
  FailAll(TableFeed::Stopping());
  *alive_ = false;
}

absl::Status CheckCaughtUp(const Kernel& kernel) {
  if (!kernel.IsCatchingUp()) return absl::OkStatus();
  return absl::UnavailableError(
      "this member has started and not caught up with its cluster yet: use another, or ask again");
}

uint64_t StateAgeMs(const Kernel& kernel) { return CeilToMs(kernel.StateAge()); }

uint64_t WatchAgeMs(const Kernel& kernel) {
  return static_cast<uint64_t>(absl::ToInt64Milliseconds(absl::Ceil(kernel.StateAge(), absl::Seconds(1))));
}

absl::StatusOr<Freshness> FreshReads::Now(const WantedFreshness& read) const {
  if (absl::Status status = table_.CheckServing(); !status.ok()) return status;
  if (!read.stale) return Freshness{table_.revision()};
  if (absl::Status status = CheckCaughtUp(kernel_); !status.ok()) return status;
  if (MayBeTooOld(kernel_, read)) {
    return absl::UnavailableError(absl::StrCat("this member has not been in step with a leader for ",
                                               CeilToMs(kernel_.StateAgeBound()), " ms, and max_age_ms is ",
                                               read.max_age_ms, ": use another member, or allow more"));
  }
  return Freshness{table_.revision(), StateAgeMs(kernel_)};
}

// A member that keeps up confirms its age only once a second, which is too seldom for a small max_age_ms.
void FreshReads::Answer(const Caller& caller, const WantedFreshness& read, Done done) {
  if (!MayBeTooOld(kernel_, read) || kernel_.StateAge() != absl::ZeroDuration()) return done(Now(read));
  struct Asking {
    Done done;
    std::unique_ptr<Timer> timer;
  };
  const auto asking = std::make_shared<Asking>(Asking{std::move(done), nullptr});
  const auto end = [this, alive = alive_, caller, read](Asking& ended, bool is_confirmed) {
    Done answer = std::exchange(ended.done, nullptr);
    if (answer == nullptr) return;
    if (!*alive) return answer(TableFeed::Stopping());
    if (!is_confirmed) return answer(Now(read));
    WaitForRevision(caller, {.min_revision = read.min_revision}, std::move(answer));
  };
  // This member may just have been cut off. It then refuses soon, so that the reader can still ask another.
  const absl::Duration limit =
      std::max(absl::Milliseconds(static_cast<int64_t>(read.max_age_ms)), kShortestWaitForLeader);
  asking->timer = kernel_.loop().After(limit, [end, &late = *asking] { end(late, false); });
  kernel_.ConfirmAge(caller, [end, asking](ClientError error) { end(*asking, error == ClientError::kOk); });
}

void FreshReads::Ask(const Caller& caller, const WantedFreshness& read, Done done) {
  if (absl::Status status = table_.CheckServing(); !status.ok()) return done(status);
  if (read.min_revision < 0) {
    return done(absl::InvalidArgumentError(
        absl::StrCat("min_revision ", read.min_revision, " is below 0: give a revision, or 0 for any")));
  }
  if (read.stale) return WaitForRevision(caller, read, std::move(done));
  kernel_.LinearizableBarrier(
      caller, [this, alive = alive_, caller, read, done = std::move(done)](ClientError error) mutable {
        if (error != ClientError::kOk) {
          absl::Status status = StatusOf(error);
          if (absl::IsUnavailable(status)) {
            status = absl::UnavailableError(
                absl::StrCat(std::string(status.message()), "; a stale read (read.stale) needs no leader"));
          }
          return done(std::move(status));
        }
        if (!*alive) return done(TableFeed::Stopping());
        WaitForRevision(caller, read, std::move(done));
      });
}

void FreshReads::WaitForRevision(const Caller& caller, const WantedFreshness& read, Done done) {
  if (table_.ready() && table_.revision() >= Revision(read.min_revision))
    return Answer(caller, read, std::move(done));
  if (!caller.HasRoom(&Usage::waiting_reads, waiting_.size(), limits_.waiting)) {
    return done(absl::ResourceExhaustedError(
        absl::StrCat("this member has ", limits_.waiting,
                     " reads that wait for a revision already: use another member, or ask again later")));
  }
  const Key key(read.min_revision, next_++);
  Waiting& waiting = waiting_[key];
  waiting.read = read;
  waiting.caller = caller;
  waiting.holding = caller.Hold(&Usage::waiting_reads);
  waiting.done = std::move(done);
  waiting.timer = kernel_.loop().After(limits_.time, [this, key] { OnLate(key); });
}

void FreshReads::OnLate(const Key& key) {
  const auto late = waiting_.extract(key);
  if (late.empty()) return;
  const Waiting& waiting = late.mapped();
  const absl::Status why =
      table_.ready()
          ? absl::UnavailableError(
                absl::StrCat("this member is at revision ", table_.revision().value(),
                             " and has not reached min_revision ", waiting.read.min_revision, " within ",
                             absl::FormatDuration(limits_.time), ": use another member, or ask again"))
          : absl::UnavailableError(
                "this member is still reading its data after its start: use another member, or ask again");
  Done done = std::move(late.mapped().done);
  done(why);
}

void FreshReads::OnAdvanced() {
  if (waiting_.empty() || !table_.ready()) return;
  std::vector<Waiting> due;
  while (!waiting_.empty() && waiting_.begin()->first.first <= table_.revision()) {
    due.push_back(std::move(waiting_.begin()->second));
    waiting_.erase(waiting_.begin());
  }
  if (due.empty()) return;
  // In a turn of its own: callers may propose.
  kernel_.loop().Post([this, alive = alive_, due = std::move(due)]() mutable {
    for (Waiting& read : due) {
      if (*alive) {
        // The table may have been emptied for another state meanwhile.
        WaitForRevision(read.caller, read.read, std::move(read.done));
      } else {
        read.done(TableFeed::Stopping());
      }
    }
  });
}

void FreshReads::FailAll(const absl::Status& why) {
  for (auto& [key, read] : std::exchange(waiting_, {})) read.done(why);
}

}  // namespace cairn::server
