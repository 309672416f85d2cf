// Tracks who leads, starts elections earlier than Raft's timeout would, and hands leadership over.
#ifndef CAIRN_SERVER_CORE_NODE_LEADERSHIP_H_
#define CAIRN_SERVER_CORE_NODE_LEADERSHIP_H_

#include <memory>
#include <optional>
#include <vector>

#include "server/core/node/peers.h"

namespace cairn::server {

class Leadership : NodePart {
 public:
  Leadership(NodeContext& context, const Peers& peers) : NodePart(context), peers_(peers) {}

  void Start() { lost_at_ = loop_.Now(); }
  void Tick(absl::Duration now);
  void Stop();

  // Campaigns unless a leader shows up within a few heartbeats.
  void CampaignSoon();
  void OnPeerDown(raft::NodeId peer);
  // Drops rivals' pre-votes while a campaign of CampaignAfter() waits for a connected voter. Granting one
  // could let the rival depose this member just as it wins.
  void DropRivals(std::vector<raft::Message>& messages) const;
  // True if Raft's leader or term differs from what NoteLeader() saw last.
  bool LeaderIsNew() const { return raft_.leader() != known_ || raft_.term() != known_term_; }
  void NoteLeader();

  // Transfers leadership to the best successor. Returns false if there is none.
  bool Resign();
  // Transfers leadership only if a voter whose log reaches `has` is in a better condition than `own`.
  void ResignToBetter(raft::Condition own, raft::LogIndex has);
  // Resigns, and calls `done` when another member leads, or after an election timeout.
  void HandOver(absl::AnyInvocable<void()> done);
  void MoveLeader(raft::NodeId to, Kernel::ErrorDone done);

  absl::Duration TimeWithoutLeader() const;
  // When this process last knew a leader that a quorum followed.
  std::optional<absl::Duration> led_until() const { return led_until_; }
  uint64_t changes() const { return changes_; }

 private:
  struct Move {
    raft::NodeId to;
    absl::Duration deadline;
    Kernel::ErrorDone done;
  };

  // Starts a pre-vote after a random time between `low` and `high`, and repeats it until a member leads.
  void CampaignAfter(absl::Duration low, absl::Duration high, raft::NodeId lost);
  void EndMoves(const std::function<bool(const Move&)>& which, ClientError error);
  void EndHandOver();

  const Peers& peers_;
  raft::NodeId known_;
  raft::Term known_term_;
  absl::Duration lost_at_;
  std::optional<absl::Duration> led_until_;
  uint64_t changes_ = 0;
  std::unique_ptr<Timer> campaign_timer_;
  std::vector<Move> moves_;
  absl::AnyInvocable<void()> hand_over_done_;
  absl::Duration hand_over_deadline_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_LEADERSHIP_H_
