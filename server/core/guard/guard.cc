#include "server/core/guard/guard.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "storage/ports/free_space.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kTick = absl::Seconds(1);
constexpr uint64_t kBesideState = uint64_t{1} << 30;  // the log, snapshots on their way, some room
// Percentages of the quota. The first two are the marks for users with limits.
constexpr uint64_t kReservedFromPercent = 95;
constexpr uint64_t kHistoryLimitFromPercent = 90;
constexpr uint64_t kMuchHistoryPercent = 5;

}  // namespace

Guard::Guard(GuardOptions options, MemberKernel& kernel, std::shared_ptr<Volume> volume, Logger& log)
    : kernel_(kernel),
      log_(log),
      is_soft_(options.auto_compaction.is_soft),
      alarm_(kernel, log),
      quota_(EffectiveQuota(options.quota_backend_bytes), kernel, alarm_, log,
             options.auto_compaction.is_soft),
      disk_(std::move(volume), kernel.loop(), alarm_, log),
      memory_(std::move(options.memory), kernel, alarm_, log),
      compactor_(options.auto_compaction, kernel, log),
      relief_(kernel, log),
      integrity_(std::move(options.integrity), kernel, log) {
  if (options.queries != nullptr)
    voters_.emplace(kernel, *options.queries, [this] { return OwnMostHistory(1); });
}

void Guard::Start() {
  if (quota_.quota_bytes() > kSuggestedQuotaBytes) {
    log_.Warn("the quota is larger than what is advised",
              {{"quota_bytes", quota_.quota_bytes()}, {"advised_bytes", kSuggestedQuotaBytes}});
  }
  compactor_.Start();
  integrity_.Start();
  Tick();
}

void Guard::Tick() {
  quota_.Tick();
  memory_.Tick();
  if (is_soft_) Relieve();
  alarm_.Reconcile();
  orphans_.Tick();
  if (voters_.has_value()) voters_->Tick();
  disk_.Look();
  JudgeVolume();
  integrity_.Tick();
  timer_ = kernel_.loop().After(kTick, [this] { Tick(); });
}

// What was deleted gives its space back by writing what stays anew, beside the old files.
void Guard::JudgeVolume() {
  const uint64_t volume = disk_.space().total_bytes;
  if (volume == 0 || std::exchange(volume_judged_, true) || quota_.quota_bytes() == 0) return;
  const uint64_t advised = 2 * quota_.quota_bytes() + kBesideState;
  if (volume >= advised) return;
  log_.Warn("the volume is small for the quota: once the store has filled it, deleting may free nothing",
            {{"volume_bytes", volume}, {"advised_bytes", advised}});
}

void Guard::Relieve() {
  storage::Store& store = kernel_.store();
  const Room disk = disk_.AsRoom(store.sizes().history_bytes);
  // Every member returns the space of earlier compactions first, because that may be enough.
  const bool was_freeing = std::exchange(
      frees_space_,
      (quota_.is_filling() || disk.is_short || disk_.SpareBytes() == uint64_t{0}) && store.FreeSpace());
  if (kernel_.role() == MemberRole::kObserver) return;
  const bool votes = store.configuration().IsVoter(kernel_.self());
  const Room none = {.name = ""};
  const Room memory = votes ? memory_.AsRoom() : none;
  if (frees_space_) {
    if (HistoryRelief::Helps(memory)) relief_.Look({memory});
    return;
  }
  if (was_freeing) quota_.Measure();
  relief_.Look({quota_.AsRoom(), votes ? disk : none, memory});
}

// A quota may fill four fifths of the room that the others leave. So the one with the most history stops
// first, and any number of them leave some room.
VotersRoom::MostHistory Guard::OwnMostHistory(uint64_t cost) const {
  constexpr uint64_t kAny = std::numeric_limits<uint64_t>::max();
  storage::HistorySize most = {kAny, kAny};
  if (const std::optional<uint64_t> left = quota_.LastRoom(cost)) most.disk = 4 * *left;
  if (disk_.SpareBytes().value_or(cost) < cost && alarm_.Counts(SpaceAlarm::Cause::kVolume))
    most.disk = std::min(most.disk, 4 * disk_.AsRoom(0).free);
  if (!memory_.admits_limited_users()) {
    most.memory = 4 * memory_.AsRoom().free;
  } else if (!is_soft_ && memory_.has_warned()) {
    // Stop very much history earlier, because the last room can fill before the other members hear of it.
    most.memory = std::max(4 * memory_.AsRoom().free, memory_.limit_bytes() / 10);
  }
  if (most.disk == kAny && most.memory == kAny) return std::nullopt;
  return most;
}

std::optional<storage::HistorySize> Guard::MostHistoryOfQuota(uint64_t cost) {
  VotersRoom::MostHistory most = OwnMostHistory(cost);
  if (voters_.has_value()) most = voters_->Lowest(most);
  if (!most.has_value()) return std::nullopt;
  // Without any room left, a quota with hardly any history is not to blame.
  return storage::HistorySize{std::max(most->disk, cost), std::max(most->memory, cost)};
}

ClientError Guard::RefusalOfLimitedUser(uint64_t cost, uint64_t history_bytes) {
  const uint64_t percent = quota_.quota_bytes() / 100;
  const uint64_t used = quota_.used_or_applied_bytes() + cost;
  // A soft retention gives up the history instead.
  if (percent != 0 && !is_soft_ && used > kHistoryLimitFromPercent * percent &&
      history_bytes >= kMuchHistoryPercent * percent)
    return ClientError::kHistoryLimit;
  const bool lacks_quota = percent != 0 && used > kReservedFromPercent * percent &&
                           !quota_.FitsWithoutHistory(cost, kReservedFromPercent);
  const bool lacks_disk =
      disk_.SpareBytes().value_or(cost) < cost && alarm_.Counts(SpaceAlarm::Cause::kVolume);
  const bool is_short = lacks_quota || lacks_disk || !memory_.admits_limited_users();
  return is_short && cost != 0 ? ClientError::kRoomIsReserved : ClientError::kOk;
}

bool Guard::NeedsRoomSoon() const {
  const bool lacks_quota =
      quota_.quota_bytes() != 0 && quota_.used_or_applied_bytes() > quota_.quota_bytes() / 10 * 9;
  return lacks_quota || memory_.is_tight() || disk_.SpareBytes() == uint64_t{0};
}

uint64_t Guard::DefaultUserSpace() const {
  const uint64_t quota = quota_.quota_bytes() == 0 ? storage::kDefaultQuotaBytes : quota_.quota_bytes();
  return (memory_.limit_bytes() == 0 ? quota : std::min(quota, memory_.limit_bytes())) / 5;
}

ClientError Guard::Admit(uint64_t cost) {
  if (cost == 0) return ClientError::kOk;
  // Until the alarm stands everywhere.
  if (!disk_.Admit(cost) || !memory_.Admit(cost)) return ClientError::kNoSpace;
  if (is_soft_ && quota_.is_filling()) Relieve();  // A burst can fill a small quota between two ticks.
  return quota_.Admit(cost);
}

void Guard::Describe(KernelStatus* status) const {
  status->quota_bytes = quota_.quota_bytes();
  status->history_gives_way = is_soft_ && !quota_.Problem().has_value();
  memory_.Describe(status);
  for (auto problem : {quota_.Problem(), disk_.Problem(), integrity_.Problem()}) {
    if (problem.has_value()) status->problems.push_back(*std::move(problem));
  }
}

void Guard::Describe(IntegrityStatus* status) const { status->scan = integrity_.report(); }

}  // namespace cairn::server
