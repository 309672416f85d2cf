#include "server/core/guard/orphaned_alarms.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "server/core/guard/space_alarm.h"

namespace cairn::server {

void OrphanedAlarms::Tick() {
  // A plain restart takes less, so the store does not grow meanwhile.
  constexpr int kGoneAfterSeconds = 10;
  std::map<raft::NodeId, Seconds> before = std::exchange(alarmed_, {});
  if (kernel_.leader() != kernel_.self() || !HasSpaceAlarm(kernel_.store())) return;
  const std::vector<raft::PeerStatus> peers = kernel_.GetStatus().peers;
  for (const MemberInfo& member : kernel_.Members()) {
    if (member.space_alarm != internal::AlarmChange::MEMBER || member.id == kernel_.self()) continue;
    const auto peer = std::ranges::find(peers, member.id, &raft::PeerStatus::id);
    Seconds& seconds = alarmed_[member.id] = before[member.id];
    if (peer != peers.end() && peer->active) {
      // Absences add up across short returns, because a full member may be killed after each start.
      if (++seconds.present >= kGoneAfterSeconds) seconds = {};
      continue;
    }
    seconds.present = 0;
    if (++seconds.absent >= kGoneAfterSeconds) Lift(member);
  }
}

void OrphanedAlarms::Lift(const MemberInfo& member) {
  internal::Command command;
  internal::AlarmChange& change = *command.mutable_alarm_change();
  change.set_clear(true);
  change.set_member_id(member.id.value());
  change.set_type(etcdserverpb::NOSPACE);
  change.set_author(internal::AlarmChange::LEADER);
  kernel_.Propose(kernel_.own(), std::move(command),
                  lifetime_.Guard([this, name = member.name](storage::Result&& result) {
                    if (result.error != ClientError::kOk || result.body.empty()) return;
                    log_.Warn(
                        "a full member is gone, so its alarm is lifted: give it more room before it returns",
                        {{"member", name}});
                  }));
}

}  // namespace cairn::server
