// Streams whose clients need a member with a leader: when this one has known none for three election
// timeouts, or its disk has stalled for that long, they are ended, so that their clients go to another.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_LEADER_NEEDS_H_
#define CAIRN_SERVER_CORE_KERNEL_LEADER_NEEDS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>

#include "absl/time/time.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"

namespace cairn::server {

// Whether it has known none for so long that nobody is to wait for one at this member.
bool LeaderIsLost(const Kernel& kernel, absl::Duration election_timeout);
// True if the leader is lost, or if this member cannot store what the leader sends.
bool MissesChanges(const Kernel& kernel, absl::Duration election_timeout);

class LeaderNeeds {
 public:
  // `kernel` outlives it.
  LeaderNeeds(Kernel& kernel, absl::Duration election_timeout);
  LeaderNeeds(const LeaderNeeds&) = delete;
  LeaderNeeds& operator=(const LeaderNeeds&) = delete;

  bool has_leader() const { return kernel_.leader() && !kernel_.IsLeftBehind(); }

  // One stream's; ends with the handle, which does not outlive this object.
  class Need {
   public:
    Need(LeaderNeeds& needs, uint64_t number) : needs_(needs), number_(number) {}
    ~Need() { needs_.ends_.erase(number_); }
    Need(const Need&) = delete;
    Need& operator=(const Need&) = delete;

   private:
    LeaderNeeds& needs_;
    const uint64_t number_;
  };
  // `end` is called once at most, and may destroy the handle.
  [[nodiscard]] std::unique_ptr<Need> Add(std::function<void()> end);

 private:
  void Arm();
  void Check();

  Kernel& kernel_;
  const absl::Duration election_timeout_;
  std::map<uint64_t, std::function<void()>> ends_;  // by number
  uint64_t next_ = 1;
  std::unique_ptr<Timer> timer_;  // while there are any
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_LEADER_NEEDS_H_
