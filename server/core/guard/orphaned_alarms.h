// Lets the leader lift the alarm NOSPACE of a member that is gone, because that member cannot end it. Members
// that are short of room too have their own alarms. An operator's alarm stays.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_GUARD_ORPHANED_ALARMS_H_
#define CAIRN_SERVER_CORE_GUARD_ORPHANED_ALARMS_H_

#include <map>

#include "common/lifetime.h"
#include "server/core/kernel/member_kernel.h"
#include "server/telemetry/log.h"

namespace cairn::server {

class OrphanedAlarms {
 public:
  OrphanedAlarms(MemberKernel& kernel, Logger& log) : kernel_(kernel), log_(log) {}

  // Call this every second.
  void Tick();

 private:
  struct Seconds {
    int absent = 0;
    int present = 0;  // in a row
  };

  void Lift(const MemberInfo& member);

  MemberKernel& kernel_;
  Logger& log_;
  std::map<raft::NodeId, Seconds> alarmed_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_ORPHANED_ALARMS_H_
