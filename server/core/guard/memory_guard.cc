#include "server/core/guard/memory_guard.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {
namespace {

constexpr uint64_t kMemoryWarningPercent = 75;
constexpr uint64_t kMemoryTightPercent = 85;
constexpr uint64_t kMemoryFullPercent = 90;
// From here on, the state gets almost no more room.
constexpr uint64_t kMemoryEndPercent = 98;
// A mark that was reached holds until the memory is this much lower.
constexpr uint64_t kMemoryHysteresis = 5;
// The limit of a running container can change.
constexpr uint64_t kTicksBetweenLimits = 10;
// Only these looks notice the writes that other members admit.
constexpr absl::Duration kLookWhileHalfFull = absl::Milliseconds(100);

}  // namespace

void MemoryGuard::Tick() {
  if (meter_.limit == nullptr) return;
  if (ticks_++ % kTicksBetweenLimits == 0) limit_ = meter_.limit();
  Look();
}

void MemoryGuard::Look() {
  admitted_ = 0;
  used_ = meter_.used();
  if (limit_ == 0) return;
  const bool warns = used_ >= Percent(kMemoryWarningPercent - (has_warned_ ? kMemoryHysteresis : 0));
  if (!std::exchange(has_warned_, warns) && warns) {
    log_.Warn(
        "the member nears its memory limit: raise the limit, or see what fills the store with cairn usage",
        {{"used_bytes", used_}, {"limit_bytes", limit_}});
  }
  Judge();
  if (used_ >= Percent(50)) soon_ = kernel_.loop().After(kLookWhileHalfFull, [this] { Look(); });
}

void MemoryGuard::Judge() {
  const uint64_t state = kernel_.store().sizes().memory_bytes;
  const bool is_tight = used_ >= Percent(kMemoryTightPercent);
  // A ceiling for the old state would count a snapshot as growth.
  if (std::exchange(judged_store_, &kernel_.store()) != &kernel_.store()) ceiling_ = kNoCeiling;
  if (is_tight && ceiling_ == kNoCeiling) {
    const uint64_t room = std::max(limit_ - std::min(used_, limit_), Percent(2));
    ceiling_ = state + room / 4;
    ceiling_of_limited_users_ = state + room / 8;
  } else if (used_ < Percent(kMemoryTightPercent - kMemoryHysteresis)) {
    ceiling_ = ceiling_of_limited_users_ = kNoCeiling;
  }
  largest_state_ = is_tight ? std::max(largest_state_, state) : 0;
  // The allocator may keep what a deletion frees, so half of that may be filled again. A ceiling that sank
  // with the state would never let the alarm end.
  if (used_ >= Percent(kMemoryEndPercent))
    ceiling_ = std::min(ceiling_, (state + largest_state_) / 2 + Percent(1) / 5);
  admits_limited_users_ = !is_tight || state < std::min(ceiling_of_limited_users_, ceiling_);
  const bool is_full = is_full_ ? is_tight && state + Percent(1) >= ceiling_
                                : used_ >= Percent(kMemoryFullPercent) && state >= ceiling_;
  if (std::exchange(is_full_, is_full) == is_full) return;
  if (is_full) {
    log_.Warn("the memory is nearly full, so the state may not grow: delete data, or raise the memory limit",
              {{"used_bytes", used_}, {"limit_bytes", limit_}});
  } else {
    log_.Info("the memory has room again", {{"used_bytes", used_}});
  }
  alarm_.Set(SpaceAlarm::Cause::kMemory, is_full);
  alarm_.Reconcile();
}

uint64_t MemoryGuard::SpareMemory() const {
  return limit_ == 0 ? kNoCeiling : BytesAbove(Percent(kMemoryEndPercent), meter_.used());
}

bool MemoryGuard::HasMemoryFor(const storage::WriteWork& work) {
  // A full member must take deletes, and any single value.
  constexpr uint64_t kAlwaysFits = 8 << 20;
  constexpr uint64_t kMemoryOfDeletedKey = 20;
  constexpr uint64_t kCopiesOfValue = 3;  // in a cache or a batch, in the result, and in a buffer
  const uint64_t needed =
      work.deleted_keys * kMemoryOfDeletedKey + (work.answer_bytes + work.rewritten_bytes) * kCopiesOfValue;
  return needed <= kAlwaysFits || needed <= SpareMemory();
}

Room MemoryGuard::AsRoom() const {
  if (limit_ == 0) return {.name = "memory"};
  const storage::StoreSizes sizes = kernel_.store().sizes();
  const uint64_t history = sizes.history_memory_bytes;
  const uint64_t tight = Percent(kMemoryTightPercent);
  return {
      .name = "memory",
      .history = history,
      .free = std::max(BytesAbove(Percent(kMemoryFullPercent), used_),
                       is_tight() ? BytesAbove(ceiling_, sizes.memory_bytes) : 0),
      .is_short = used_ >= Percent(kMemoryWarningPercent) &&
                  history >= std::max(BytesAbove(tight, used_), Percent(1)),
      .is_full = is_full_,
      .missing = std::min(BytesAbove(used_, tight), BytesAbove(sizes.memory_bytes + Percent(1), ceiling_))};
}

void MemoryGuard::Describe(KernelStatus* status) const {
  status->memory_bytes = used_;
  status->memory_limit_bytes = limit_;
  status->memory_is_full = is_full_;
  if (is_full_)
    status->problems.push_back(
        absl::StrCat("cairn: ", used_, " of ", limit_, " bytes of memory are used, puts are refused"));
}

}  // namespace cairn::server
