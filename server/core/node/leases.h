// Takes keep-alives and time-to-live calls to the leader. On the leader, answers them and expires leases.
#ifndef CAIRN_SERVER_CORE_NODE_LEASES_H_
#define CAIRN_SERVER_CORE_NODE_LEASES_H_

#include <functional>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "server/core/lease/lessor.h"
#include "server/core/node/lease_desk.h"
#include "server/core/node/reads.h"

namespace cairn::server {

class Leases : NodePart {
 public:
  using Answer = std::function<void(const LeaseAnswer&)>;

  Leases(NodeContext& context, Peers& peers, CommandQueue& commands, Reads& reads, uint64_t first_call_id);

  void Ask(const Caller& caller, storage::LeaseId id, bool keep_alive, Kernel::LeaseDone done);
  // Sends the calls that wait to the leader.
  void Drive();
  // The calls share one barrier, so that they cannot fill the queue of reads.
  void AnswerAtLeader(std::vector<LeaseCall> calls, Answer answer);
  LeaseDesk& calls() { return calls_; }
  Lessor& lessor() { return lessor_; }

  // Proposes the expiries and checkpoints that are due. Called at each tick.
  void Expire();
  // Must be called before Reads::OnReadState().
  void OnReadState(const raft::ReadState& state);
  // `led_until` is Leadership::led_until().
  void OnApplied(std::span<const storage::LeaseChange> changes, std::optional<absl::Duration> led_until);
  // True if this member leads, and has taken over the leases in this term.
  bool CountsTime() const { return is_leader() && lessor_.leading() && lessor_.term() == raft_.term(); }
  void StopCounting() {
    if (lessor_.leading()) lessor_.StepDown();
  }
  void AddTo(KernelStats* stats) const;

 private:
  // A renewal of a lease that has a shorter remainder in the log.
  struct LateRenewal {
    storage::LeaseId id;
    LeaseAnswer answer;
  };

  void KeepAliveAtLeader(uint64_t call_id, storage::LeaseId id, const Answer& answer,
                         std::vector<LateRenewal>* late);
  void ClearRemainders(std::vector<LateRenewal> late, const Answer& answer);
  void NoteLostMembers();
  void ReportSilence();
  // Returns false if Raft refuses an entry.
  bool ProposeExpiries();

  Peers& peers_;
  CommandQueue& commands_;
  Reads& reads_;
  LeaseDesk calls_;
  Lessor lessor_{loop_, {.election_timeout = options_.election_timeout, .grace = [this](storage::LeaseId id) {
                           return store().GraceOf(id);
                         }}};
  std::set<raft::NodeId> present_;  // the members that answered this leader at the last tick
  bool has_reported_silence_ = false;
  // The last entry of the latest tick that left expiries undone. No more are proposed until it is applied.
  raft::LogIndex full_until_;
  raft::Term full_in_;
  uint64_t granted_ = 0;  // of clients' leases
  uint64_t removed_ = 0;
  uint64_t renewed_ = 0;
  uint64_t expired_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_LEASES_H_
