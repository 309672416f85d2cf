#include "server/age_recorder.h"

#include <utility>

#include "absl/time/clock.h"
#include "storage/disk/observed_time.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kBetweenLooks = absl::Seconds(1);
constexpr absl::Duration kBetweenRecords = absl::Seconds(10);

}  // namespace

std::optional<absl::Duration> RecordedAge(const std::string& data_dir, uint64_t incarnation) {
  const std::optional<absl::Time> time = storage::ReadObservedTime(data_dir, incarnation);
  const absl::Time now = absl::Now();
  // A time in the future shows that the clock is wrong, or was.
  if (!time.has_value() || *time > now) return std::nullopt;
  return now - *time;
}

AgeRecorder::AgeRecorder(Node& node, std::string data_dir, uint64_t incarnation, Logger& log)
    : node_(node), data_dir_(std::move(data_dir)), incarnation_(incarnation), log_(log) {
  LookAfter(kBetweenLooks);
}

void AgeRecorder::LookAfter(absl::Duration pause) {
  timer_ = node_.loop().After(pause, [this] { Look(); });
}

void AgeRecorder::Look() {
  // A member's kind is known once it has a state, and never changes.
  if (!node_.is_observer() && !node_.IsCatchingUp()) return;
  storage::Store& store = node_.store();
  const std::optional<absl::Duration> fresh_at = node_.fresh_at();
  if (!unflushed_.has_value() && fresh_at.has_value() && fresh_at != fresh_at_) {
    fresh_at_ = fresh_at;
    unflushed_ = Moment{absl::Now() - (node_.loop().Now() - *fresh_at), store.applied_index()};
    // After a crash, a cut-off observer has only what it had flushed.
    if (store.flushed_index() < store.applied_index()) store.Flush();
  }
  if (!unflushed_.has_value() || store.flushed_index() < unflushed_->index) return LookAfter(kBetweenLooks);
  Write(unflushed_->time);
  unflushed_.reset();
}

void AgeRecorder::Write(absl::Time time) {
  const auto status = std::make_shared<absl::Status>();
  node_.loop().Offload(
      [status, time, data_dir = data_dir_, incarnation = incarnation_] {
        *status = storage::WriteObservedTime(data_dir, incarnation, time);
      },
      lifetime_.Guard([this, status] {
        if (!std::exchange(has_warned_, !status->ok()) && !status->ok())
          log_.Warn("cannot record the age of the data, so a restart would report it as older",
                    {{"reason", *status}});
        LookAfter(kBetweenRecords);
      }));
}

}  // namespace cairn::server
