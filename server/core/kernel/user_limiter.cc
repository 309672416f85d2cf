#include "server/core/kernel/user_limiter.h"

#include <limits>
#include <optional>
#include <utility>

namespace cairn::server {
namespace {

constexpr absl::Duration kBucketDepth = absl::Seconds(1);
// The limiter usually learns the cost of a released call within this time.
constexpr absl::Duration kLongestPace = absl::Milliseconds(100);
// Waiting calls are released in groups, so that their writes still share log entries.
constexpr absl::Duration kReleaseInterval = absl::Milliseconds(2);
constexpr size_t kRefusalsAtOnce = UserLimiter::kMaxSurplus / 2'000;  // in each kReleaseInterval

}  // namespace

void UserLimiter::Bucket::Charge(size_t amount, absl::Duration now) {
  if (rate == 0) return;
  const absl::Duration cost = absl::Seconds(static_cast<double>(amount) / rate);
  empty_at = std::min(std::max(empty_at, now - kBucketDepth) + cost, now + kLargestDebt);
}

void UserLimiter::Bucket::Pace(absl::Duration now) {
  if (rate == 0) return;
  const absl::Duration cost = absl::Seconds(static_cast<double>(last_size) / rate);
  paced_until = std::max(paced_until, now - 4 * kReleaseInterval) + std::min(cost, kLongestPace);
}

size_t UserLimiter::Bucket::Tokens(absl::Duration now) const {
  if (rate == 0) return std::numeric_limits<uint32_t>::max();
  const double tokens =
      rate * absl::ToDoubleSeconds(std::clamp(now - empty_at, absl::ZeroDuration(), kBucketDepth));
  return static_cast<size_t>(std::min<double>(tokens, std::numeric_limits<uint32_t>::max()));
}

void UserLimiter::SetLimits(const internal::UserLimits& limits) {
  if (limits.rate() != limits_.rate()) calls_ = {.rate = static_cast<double>(limits.rate())};
  if (limits.write_rate() != limits_.write_rate())
    written_ = {.rate = static_cast<double>(limits.write_rate())};
  limits_ = limits;
  if (limits.report_only() || (limits.rate() == 0 && limits.write_rate() == 0)) {
    for (std::deque<Waiter>* queue : {&QueueOf(Lane::kReads), &QueueOf(Lane::kWrites), &surplus_}) {
      for (Waiter& waiter : std::exchange(*queue, {}))
        loop_.Post([done = std::move(waiter.done)]() mutable { done(true); });
    }
  }
  ScheduleRelease();
}

absl::Duration UserLimiter::ReadyAt(Lane lane) const {
  return lane == Lane::kReads ? calls_.ready_at() : std::max(calls_.ready_at(), written_.ready_at());
}

bool UserLimiter::MustWait(Lane lane, absl::Duration now) const {
  if (calls_.empty_at > now || !QueueOf(Lane::kReads).empty()) return true;
  const bool writes_wait = !QueueOf(Lane::kWrites).empty();
  if (lane == Lane::kWrites) return writes_wait || written_.empty_at > now;
  // A read overtakes only those writes that wait for bytes.
  return writes_wait && calls_.rate != 0 && written_.ready_at() <= now;
}

bool UserLimiter::CountExcess() {
  ++usage_.over_limit;
  if (limits_.report_only()) ++stats_.reported;
  return limits_.report_only();
}

bool UserLimiter::TryCall(Lane lane) {
  const absl::Duration now = loop_.Now();
  if (MustWait(lane, now)) return CountExcess();
  calls_.Charge(1, now);
  return true;
}

void UserLimiter::Wait(Lane lane, Late late, absl::AnyInvocable<void(bool)> done) {
  // A call that must be served has a connection or a stream of its own, and those have ceilings.
  if (late == Late::kRefused && waiting_[0].size() + waiting_[1].size() >= kMaxWaiting) {
    ++stats_.refused;
    if (surplus_.size() >= kMaxSurplus)
      return loop_.Post([done = std::move(done)]() mutable { done(false); });
    surplus_.push_back({loop_.Now(), late, std::move(done)});
    if (surplus_.size() == 1) RefuseSomeLater();
    return;
  }
  ++stats_.delayed;
  QueueOf(lane).push_back({loop_.Now() + kLongestWait, late, std::move(done)});
  if (QueueOf(lane).size() == 1) ScheduleRelease();
}

void UserLimiter::ChargeCall(Lane lane) {
  const absl::Duration now = loop_.Now();
  calls_.Charge(1, now);
  calls_.Pace(now);
  if (lane == Lane::kWrites) written_.Pace(now);
}

void UserLimiter::ChargeAnswer(size_t bytes) { ChargeSize(calls_, bytes / kAnswerBytesPerCall); }

void UserLimiter::ChargeSize(Bucket& bucket, size_t size) {
  bucket.last_size = size;
  if (size == 0 || bucket.rate == 0) return;
  const absl::Duration now = loop_.Now();
  // An enforced limit would have held this call back, so a report must not count its size.
  if (!limits_.report_only() || bucket.empty_at <= now) bucket.Charge(size, now);
}

Limiter::Allowance UserLimiter::AtHand() const {
  const absl::Duration now = loop_.Now();
  if (limits_.report_only()) return {Bucket().Tokens(now), Bucket().Tokens(now)};
  return MustWait(Lane::kWrites, now) ? Allowance() : Allowance{calls_.Tokens(now), written_.Tokens(now)};
}

bool UserLimiter::IsFull(size_t Usage::* count) const {
  const size_t limit = count == &Usage::watches  ? limits_.watches()
                       : count == &Usage::leases ? limits_.leases()
                                                 : limits_.connections();
  return limit != 0 && usage_.*count >= limit;
}

bool UserLimiter::MayHold(size_t Usage::* count) {
  if (!IsFull(count) || CountExcess()) return true;
  ++stats_.refused;
  return false;
}

void UserLimiter::ScheduleRelease() {
  absl::Duration next = absl::InfiniteDuration();
  for (const Lane lane : {Lane::kReads, Lane::kWrites}) {
    if (!QueueOf(lane).empty()) next = std::min({next, ReadyAt(lane), QueueOf(lane).front().deadline});
  }
  timer_.reset();
  if (next != absl::InfiniteDuration())
    timer_ = loop_.After(std::max(next - loop_.Now(), kReleaseInterval), [this] { Release(); });
}

void UserLimiter::RefuseSomeLater() {
  refusal_timer_ = loop_.After(kReleaseInterval, [this] {
    for (size_t left = kRefusalsAtOnce; left > 0 && !surplus_.empty(); --left) {
      Waiter waiter = std::move(surplus_.front());
      surplus_.pop_front();
      waiter.done(false);
    }
    if (!surplus_.empty()) RefuseSomeLater();
  });
}

void UserLimiter::Release() {
  const absl::Duration now = loop_.Now();
  // A released stream can wait again at once, and must not keep this loop going.
  for (size_t left = waiting_[0].size() + waiting_[1].size(); left > 0; --left) {
    std::optional<Lane> next;
    for (const Lane lane : {Lane::kReads, Lane::kWrites}) {
      if (QueueOf(lane).empty()) continue;
      const absl::Duration deadline = QueueOf(lane).front().deadline;
      const bool is_due = std::min(ReadyAt(lane), deadline) <= now;
      if (is_due && (!next.has_value() || deadline < QueueOf(*next).front().deadline)) next = lane;
    }
    if (!next.has_value()) break;
    Waiter waiter = std::move(QueueOf(*next).front());
    QueueOf(*next).pop_front();
    const bool may_run = ReadyAt(*next) <= now || waiter.late == Late::kServed;
    if (!may_run) ++stats_.refused;
    waiter.done(may_run);
  }
  ScheduleRelease();
}

}  // namespace cairn::server
