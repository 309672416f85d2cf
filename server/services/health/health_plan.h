// Who runs the checks of which instances. The plan (cairn.internal.HealthPlan) says who takes part and went
// through the log; the rest follows from it, the same on every member: an instance belongs to the member that
// hashes highest with its name, so that only the instances of one that leaves or comes move.
//
// Thread safety: none; PlanKeeper belongs to the core loop.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_HEALTH_PLAN_H_
#define CAIRN_SERVER_SERVICES_HEALTH_HEALTH_PLAN_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "proto/internal/registry.pb.h"
#include "raft/types.h"

namespace cairn::server {

// 0: nobody takes part. `key`: the instance's, as it is stored.
raft::NodeId OwnerOf(const internal::HealthPlan& plan, std::string_view key);

// On the leader: when a new plan is due.
class PlanKeeper {
 public:
  // A member that has not been heard of for so long takes part no more: with an election before it, and one
  // run after it, others have taken over within 10 s.
  static constexpr absl::Duration kSilence = absl::Seconds(3);
  // One that came back must stay for so long, so that a poor connection does not move instances to and fro.
  static constexpr absl::Duration kStays = absl::Seconds(5);

  struct Member {
    raft::NodeId id;
    bool heard = false;  // within the last election timeout
  };

  // `members`: all that could take part, this one among them. The plan to propose in place of `current`
  // (epoch 0: there is none); nothing: it may stay as it is.
  std::optional<internal::HealthPlan> Next(absl::Duration now, const internal::HealthPlan& current,
                                           const std::vector<Member>& members, uint32_t floor_percent,
                                           bool last_resort = false);
  // This member does not lead: what it has heard is of no use.
  void Forget() { seen_.clear(); }

 private:
  struct Seen {
    absl::Duration heard;  // the last time
    absl::Duration since;  // without a silence
  };
  std::map<raft::NodeId, Seen> seen_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_HEALTH_PLAN_H_
