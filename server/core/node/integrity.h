// Compares the hash chains of the members' states. A member in the minority serves nothing until the leader's
// state has replaced its own. If no majority agrees, the cluster stops taking writes.
//
// - A member may serve wrong answers for up to kHashInterval entries before a comparison finds the
//   difference. Those answers are not retracted.
// - A quarantined member still votes, stores entries and acknowledges them, because that needs only the log.
// - Quarantine survives a restart through the replicated CORRUPT alarm. Raising that alarm by hand therefore
//   rebuilds the member. A member that dies before its alarm commits is found again at the next comparison.
// - If all voters have the alarm, there is no source for a rebuild, and an operator must decide.
// - With two voters, the cluster stalls until the damaged member is rebuilt.
// - A rebuild keeps the log. Replaying entries that are no longer in memory blocks the core loop on the disk,
//   which is acceptable because the member serves nothing.
#ifndef CAIRN_SERVER_CORE_NODE_INTEGRITY_H_
#define CAIRN_SERVER_CORE_NODE_INTEGRITY_H_

#include <functional>
#include <optional>
#include <span>
#include <string>

#include "server/core/node/command_queue.h"
#include "server/core/node/leadership.h"
#include "server/core/node/state_hashes.h"

namespace cairn::server {

class Integrity : NodePart {
 public:
  // `on_quarantine` is called when a quarantine begins, and must end all service.
  Integrity(NodeContext& context, Peers& peers, const LogWriter& log_writer, Leadership& leadership,
            CommandQueue& commands, UpgradeTracker& upgrades, std::function<void()> on_quarantine);

  // Sends this member's hashes and judges the states. Called at each tick.
  void CompareStates();
  // Makes the CORRUPT alarm of this member and its quarantine follow each other.
  void TendAlarm();
  // Begins a quarantine if the CORRUPT alarm is set for this member.
  void ObeyAlarm();
  void OnPeerUp(raft::NodeId peer);
  void OnHashes(raft::NodeId from, std::span<const StateHash> reports);

  // As MemberKernel::ReportDamage().
  absl::Status ReportDamage(const absl::Status& damage);
  // Only the reader gets an error if no member can repair the value. The daily scan reports the cause.
  void OnDamagedRead();
  // The next entry needs a damaged value. A restart would not help, but the member can still vote.
  void OnDamagedApply(const absl::Status& damage);
  void EndQuarantine();

  bool quarantined() const { return !quarantine_.empty(); }
  const std::string& quarantine() const { return quarantine_; }
  // False if this member's build is the likely cause of its quarantine.
  bool RebuildHelps() const { return !BuildToGoBackTo().has_value(); }
  bool StatesDiffer() const;
  IntegrityStatus GetStatus() const;
  StateHashes& hashes() { return hashes_; }

 private:
  void JudgeStates();
  void ForceComparison();
  void Quarantine(std::string why);
  void UpdateGate();
  std::optional<std::string> BuildToGoBackTo() const;
  bool OthersVote() const;
  bool HasAlarm(raft::NodeId member) const { return IsInQuarantine(store(), member); }
  const std::vector<raft::NodeId>& voters() const { return raft_.configuration().voters; }

  Peers& peers_;
  const LogWriter& log_writer_;
  Leadership& leadership_;
  CommandQueue& commands_;
  UpgradeTracker& upgrades_;
  const std::function<void()> on_quarantine_;
  StateHashes hashes_{self(), log_.copied_at()};
  std::string quarantine_;  // the reason, or empty
  bool rebuilt_ = false;    // true from the end of a quarantine until its alarm is cleared
  bool alarm_proposed_ = false;
  bool writes_stopped_ = false;
  uint64_t times_in_minority_ = 0;
  std::optional<absl::Duration> disputed_since_;
  absl::Duration hashes_repeated_at_;
  absl::Duration comparison_forced_at_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_INTEGRITY_H_
