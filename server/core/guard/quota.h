// The quota of the replicated state at this member (--quota-backend-bytes): what would not fit is refused
// before it is replicated, and the alarm NOSPACE raised, as etcd does. Other than there the alarm goes by
// itself when less than 90 % is used, for our state shrinks after a compaction. At 80 and 90 % a line is
// written and the status says so.
//
// Used is what the state takes on the disk and what was admitted since that number last moved or history was
// removed; or its live keys and values, where these are more.
//
// The disk shows the effect of a compaction only later. While the store frees that space, the member raises
// no new alarm for it, and admits up to half a quota. A put directly after "compact, disarm" therefore
// succeeds. With a soft retention, the same holds for history that HistoryRelief has yet to compact, because
// a fast writer can use the last 30 % of a quota sooner than a compaction ends.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_GUARD_QUOTA_H_
#define CAIRN_SERVER_CORE_GUARD_QUOTA_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>

#include "server/core/guard/room.h"
#include "server/core/guard/space_alarm.h"
#include "server/core/kernel/member_kernel.h"
#include "server/telemetry/log.h"

namespace cairn::server {

inline constexpr uint64_t kSuggestedQuotaBytes = uint64_t{8} << 30;  // etcd warns above

// `setting` as etcd takes it: 0 = the default, negative = no quota (0 here).
uint64_t EffectiveQuota(int64_t setting);

class Quota {
 public:
  // `quota_bytes` 0: none.
  Quota(uint64_t quota_bytes, MemberKernel& kernel, SpaceAlarm& alarm, Logger& log, bool is_soft = false)
      : quota_(quota_bytes), is_soft_(is_soft), kernel_(kernel), alarm_(alarm), log_(log) {}

  // Before a command is proposed: kOk or kNoSpace.
  ClientError Admit(uint64_t cost);
  // Measures; to be called about every second.
  void Tick();
  // Reads the size on the disk again.
  void Measure();

  // True if the retention is soft, and `cost` more bytes fit into so much of the quota without the history.
  bool FitsWithoutHistory(uint64_t cost, uint64_t percent);

  // True from 70 % of the quota on.
  bool is_filling() const { return quota_ != 0 && used_bytes() >= Percent(70); }
  Room AsRoom() const;
  // Returns what `cost` more bytes would leave until the alarm, if that is under a tenth of the whole room.
  std::optional<uint64_t> LastRoom(uint64_t cost) const;

  uint64_t quota_bytes() const { return quota_; }
  uint64_t used_bytes() const { return std::max(on_disk_ + admitted_, kernel_.store().live_bytes()); }
  // Also counts what the store has applied without admission here: other members' writes, and those without a
  // cost.
  uint64_t used_or_applied_bytes() const { return std::max(used_bytes(), AppliedBytes()); }
  bool full() const { return full_; }
  // Text for the operator from 80 % on.
  std::optional<std::string> Problem() const;

 private:
  uint64_t Percent(uint64_t percent) const { return quota_ / 100 * percent; }
  // Whether `cost` more bytes fit once the store has freed the space of compacted history.
  bool FitsAfterFreeing(uint64_t cost);
  uint64_t AppliedBytes() const;
  // How large the store may become while history has yet to go.
  uint64_t AdvancedQuota() const;
  uint64_t StoredBytes() const {
    return kernel_.store().live_bytes() + kernel_.store().sizes().history_bytes;
  }
  void SetFull(bool full);
  void ForgetFullIfDisarmed();
  void NoteMarks();

  const uint64_t quota_;
  const bool is_soft_;
  MemberKernel& kernel_;
  SpaceAlarm& alarm_;
  Logger& log_;
  uint64_t on_disk_ = 0;
  storage::Revision removed_;
  uint64_t admitted_ = 0;  // since on_disk_ changed
  uint64_t stored_ = 0;    // StoredBytes() at that time
  uint64_t mark_ = 0;      // the highest of 80 and 90 that was told and not left again
  uint64_t advanced_ = 0;  // admitted before the disk had the room
  storage::Revision compacted_when_full_;
  bool ticked_ = false;
  bool full_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_QUOTA_H_
