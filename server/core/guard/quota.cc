#include "server/core/guard/quota.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "storage/ports/free_space.h"

namespace cairn::server {
namespace {

constexpr uint64_t kClearPercent = 90;
// Of what was admitted, no more can be on its way or not yet on the disk: 64 MiB of proposals, and the state
// engine's buffers. The rest never came to be, as when there was no leader for long.
constexpr uint64_t kMostUnwritten = uint64_t{128} << 20;
// About what a writer can add during the shortest compaction.
constexpr uint64_t kLeastAdvance = uint64_t{256} << 20;
// A mark that was reached is left this much below it, so that its line is not written again and again.
constexpr uint64_t kMarkHysteresis = 5;

}  // namespace

uint64_t EffectiveQuota(int64_t setting) {
  if (setting < 0) return 0;
  return setting == 0 ? storage::kDefaultQuotaBytes : static_cast<uint64_t>(setting);
}

ClientError Quota::Admit(uint64_t cost) {
  if (quota_ == 0) return ClientError::kOk;
  ForgetFullIfDisarmed();
  bool fits = !full_ && used_bytes() + cost <= quota_;
  if (!fits && !full_) {
    if (FitsAfterFreeing(cost)) {
      advanced_ += cost;
      fits = true;
    } else {
      Measure();  // The space may have returned since the last tick.
      fits = used_bytes() + cost <= quota_;
    }
  }
  if (fits) {
    admitted_ = std::min(admitted_ + cost, kMostUnwritten);
    return ClientError::kOk;
  }
  SetFull(true);
  alarm_.Reconcile();
  return ClientError::kNoSpace;
}

void Quota::Tick() {
  if (quota_ == 0) return alarm_.Set(SpaceAlarm::Cause::kQuota, false);
  Measure();
  ForgetFullIfDisarmed();
  // One that stands from before a restart is kept up to the same mark.
  const bool was_full = full_ || (!ticked_ && alarm_.standing());
  ticked_ = true;
  if (used_bytes() < quota_) advanced_ = 0;
  SetFull(was_full ? used_bytes() >= Percent(kClearPercent) : used_bytes() >= quota_ && !FitsAfterFreeing(0));
  NoteMarks();
}

void Quota::Measure() {
  const uint64_t on_disk = kernel_.store().disk_bytes();
  const storage::Revision removed = kernel_.store().physically_compacted_revision();
  // What was in memory has been written, or need not be any more.
  if (on_disk != on_disk_ || removed != removed_) {
    admitted_ = 0;
    stored_ = StoredBytes();
  }
  on_disk_ = on_disk;
  removed_ = removed;
}

uint64_t Quota::AppliedBytes() const {
  return on_disk_ + std::min(std::max(StoredBytes(), stored_) - stored_, kMostUnwritten);
}

uint64_t Quota::AdvancedQuota() const { return quota_ + std::max(quota_ / 2, kLeastAdvance); }

// The files lag behind writes and compactions, so the store's own sums decide how much current data there is.
Room Quota::AsRoom() const {
  if (quota_ == 0) return {.name = "quota"};
  const storage::Store& store = kernel_.store();
  const uint64_t history = store.sizes().history_bytes;
  const uint64_t stored =
      StoredBytes() + storage::kEventOverhead * (store.key_count() + store.system_key_count());
  const uint64_t used = std::max(stored, used_or_applied_bytes());
  return {.name = "quota",
          .history = history,
          .free = BytesAbove(quota_, stored),
          .is_short = used >= Percent(70) && history >= std::max(BytesAbove(quota_, used), quota_ / 200),
          .is_full = full_ && used >= Percent(kClearPercent),
          .missing = BytesAbove(stored, Percent(kClearPercent))};
}

std::optional<uint64_t> Quota::LastRoom(uint64_t cost) const {
  const uint64_t end = is_soft_ ? AdvancedQuota() : quota_;
  const uint64_t left = BytesAbove(end, std::max(used_or_applied_bytes(), StoredBytes()) + cost);
  if (quota_ == 0 || left >= end / 10) return std::nullopt;
  return left;
}

bool Quota::FitsWithoutHistory(uint64_t cost, uint64_t percent) {
  storage::Store& store = kernel_.store();
  if (!is_soft_ || store.live_bytes() + cost > Percent(percent)) return false;
  const auto fits = [&] {
    const uint64_t needed = AppliedBytes() + cost;
    return needed <= AdvancedQuota() / 100 * percent &&
           (needed <= Percent(percent) + store.sizes().history_bytes || store.FreeSpace());
  };
  if (fits()) return true;
  Measure();  // The space may have returned since the last tick.
  return fits();
}

bool Quota::FitsAfterFreeing(uint64_t cost) {
  if (FitsWithoutHistory(cost, 100)) return true;
  storage::Store& store = kernel_.store();
  return store.live_bytes() + cost <= quota_ && advanced_ + cost <= quota_ / 2 && store.FreeSpace();
}

void Quota::SetFull(bool full) {
  if (full && !full_) compacted_when_full_ = kernel_.store().compact_revision();
  full_ = full;
  alarm_.Set(SpaceAlarm::Cause::kQuota, full);
}

// An operator has compacted and disarmed the alarm, so the member judges the space anew.
void Quota::ForgetFullIfDisarmed() {
  if (!full_ || kernel_.store().compact_revision() == compacted_when_full_ || alarm_.standing()) return;
  advanced_ = 0;
  SetFull(false);
}

void Quota::NoteMarks() {
  const uint64_t used = used_bytes();
  const auto is_above = [&](uint64_t percent) {
    return used >= Percent(percent) && !FitsWithoutHistory(0, percent);
  };
  const uint64_t reached = is_above(90) ? 90 : is_above(80) ? 80 : 0;
  if (reached > mark_) {
    log_.Warn("the state nears its quota: compact, delete, or raise --quota-backend-bytes",
              {{"used_bytes", used}, {"quota_bytes", quota_}, {"percent", reached}});
    mark_ = reached;
  } else if (mark_ != 0 && used < Percent(mark_ - kMarkHysteresis)) {
    log_.Info("the state is below a mark of its quota again",
              {{"used_bytes", used}, {"quota_bytes", quota_}, {"percent", mark_}});
    mark_ = reached;
  }
}

std::optional<std::string> Quota::Problem() const {
  if (quota_ == 0 || (mark_ == 0 && !full_)) return std::nullopt;
  return absl::StrCat("cairn: ", used_bytes(), " of ", quota_, " bytes of the quota are used",
                      full_ ? ", puts are refused" : "");
}

}  // namespace cairn::server
