// Applies committed entries to the store in slices, and gives the store time for its background work.
#ifndef CAIRN_SERVER_CORE_NODE_APPLIER_H_
#define CAIRN_SERVER_CORE_NODE_APPLIER_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "server/core/node/node_part.h"

namespace cairn::server {

class Applier : NodePart {
 public:
  struct Callbacks {
    std::function<void(storage::Outcome)> on_applied;    // The engine has taken a batch.
    std::function<void(const absl::Status&)> on_damage;  // Nothing is applied to this state any more.
  };

  Applier(NodeContext& context, Callbacks callbacks) : NodePart(context), callbacks_(std::move(callbacks)) {}

  void Add(std::vector<raft::Entry> committed);
  bool idle() const { return entries_.empty(); }
  // Returns false if the slice of time ended with entries left.
  bool ApplySome();
  // True while the engine takes a large deletion. That can last seconds.
  bool commits_in_parts() const { return commits_in_parts_; }
  // When the engine took the last batch, on the loop's clock.
  absl::Duration committed_at() const { return committed_at_; }
  // How long the store took to apply that batch.
  absl::Duration batch_time() const { return batch_time_; }
  void RunBackground();
  // Gives background work as much of the loop as all other work.
  void SetBackgroundIsUrgent(bool is_urgent) { background_is_urgent_ = is_urgent; }
  // True if the engine has refused writes for `limit`.
  bool Stalls(absl::Duration limit, absl::Duration now) const {
    return refused_since_ && now - *refused_since_ >= limit;
  }

  // A snapshot replaces the state in three steps. Raft forgets the entries that it has handed out as soon as
  // it accepts the snapshot, so applying must pause from then on.
  void Pause() { paused_ = true; }
  void DropEntries();
  void Resume() { paused_ = false; }

  void Stop();
  void AddTo(KernelStats* stats) const;

 private:
  // Returns false if applying must not continue for now.
  bool Commit();
  void RetryLater(const absl::Status& refusal);
  void CommitAfter(absl::Duration pause);
  void EndStall();
  void BackgroundSlice();

  const Callbacks callbacks_;
  std::deque<raft::Entry> entries_;
  storage::Outcome outcome_;  // of the entries that are applied in memory, but not committed to the engine
  bool paused_ = false;
  bool commits_in_parts_ = false;
  bool blocked_ = false;  // The engine has refused the batch, or the state is damaged.
  std::optional<absl::Duration> refused_since_;
  absl::Duration committed_at_;
  absl::Duration batch_time_;
  bool stall_reported_ = false;
  std::unique_ptr<Timer> retry_timer_;
  bool background_is_urgent_ = false;
  bool background_due_ = false;
  absl::Duration slice_ended_;
  std::unique_ptr<Timer> background_timer_;
  DurationHistogram apply_times_;
  DurationHistogram commit_times_;
  storage::OperationCounts operations_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_APPLIER_H_
