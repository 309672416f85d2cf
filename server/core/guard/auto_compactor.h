// Compacts by itself (--auto-compaction-mode, --auto-compaction-retention), as etcd means it:
//   periodic  history of the last `period` is kept; looked at every tenth of min(period, 1 h), compacted
//             every min(period, 1 h)
//   revision  the last `revisions` are kept; every 5 minutes, and within seconds of twice as many: a burst
//             of writes would reach the quota before (etcd does wait)
//
// While a NOSPACE alarm stands, whose ever, neither waits: what may go goes at the next look.
//
// Every member notes revisions and sees compactions; only the leader proposes. So a new one goes on where the
// old one was. What was noted is lost with the process: after a restart of all a period passes first, as in
// etcd.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_GUARD_AUTO_COMPACTOR_H_
#define CAIRN_SERVER_CORE_GUARD_AUTO_COMPACTOR_H_

#include <deque>
#include <memory>

#include "absl/time/time.h"
#include "common/lifetime.h"
#include "server/core/guard/auto_compaction.h"
#include "server/core/kernel/member_kernel.h"
#include "server/loop/ports.h"
#include "server/telemetry/log.h"

namespace cairn::server {

class AutoCompactor {
 public:
  AutoCompactor(const AutoCompaction& options, MemberKernel& kernel, Logger& log);
  AutoCompactor(const AutoCompactor&) = delete;
  AutoCompactor& operator=(const AutoCompactor&) = delete;

  void Start();

 private:
  struct Sample {
    absl::Duration at;
    storage::Revision revision;
  };
  void Wait();
  void Turn();
  bool IsTime(absl::Duration now) const;
  // 0: nothing is due.
  storage::Revision DueByTime(absl::Duration now);
  storage::Revision DueByCount(absl::Duration now) const;
  void Compact(storage::Revision at);

  const AutoCompaction options_;
  MemberKernel& kernel_;
  Logger& log_;
  const absl::Duration interval_;  // between two compactions
  const absl::Duration turn_;      // between two looks
  std::deque<Sample> samples_;     // the first is the newest that is `period` old, when there is one
  storage::Revision compacted_;    // as last seen
  absl::Duration compacted_at_;
  bool proposing_ = false;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_AUTO_COMPACTOR_H_
