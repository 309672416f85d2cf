// The NOSPACE alarm of this member: raised through the log while any cause stands, cleared when all are known
// not to. One that an operator raised for this member is left alone. The member's disk and memory are causes
// only while the member votes: the others need none that does not. An observer never raises the alarm.
//
// What was proposed and not answered may come to stand long after: from a leader's log that nobody else had,
// from this member's life before its restart. So an alarm counts as ours until the log has a clearing of
// ours, behind which no raise of before can come.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_GUARD_SPACE_ALARM_H_
#define CAIRN_SERVER_CORE_GUARD_SPACE_ALARM_H_

#include <array>
#include <optional>

#include "common/lifetime.h"
#include "server/core/kernel/member_kernel.h"
#include "server/telemetry/log.h"

namespace cairn::server {

// True if any member has the alarm.
bool HasSpaceAlarm(const storage::Store& store);

class SpaceAlarm {
 public:
  enum class Cause : size_t { kQuota, kVolume, kMemory };

  SpaceAlarm(MemberKernel& kernel, Logger& log) : kernel_(kernel), log_(log) {}
  SpaceAlarm(const SpaceAlarm&) = delete;
  SpaceAlarm& operator=(const SpaceAlarm&) = delete;

  void Set(Cause cause, bool stands);
  bool standing() const;  // in the replicated state
  // Whether a cause is reason enough to take no puts.
  bool Counts(Cause cause) const;

  // Proposes what is missing, one proposal at a time: to be called now and then.
  void Reconcile();

 private:
  bool LacksAuthor() const;
  void Propose(bool raise);

  MemberKernel& kernel_;
  Logger& log_;
  std::array<std::optional<bool>, 3> causes_ = {std::nullopt, std::nullopt, false};
  bool proposing_ = false;
  // Whether an alarm that stands, or comes yet, is this class's to clear. At the start, too: who else would.
  bool ours_ = true;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_SPACE_ALARM_H_
