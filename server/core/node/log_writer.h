// Writes Raft's entries and hard state to the log store, and sends the messages that wait for each write.
#ifndef CAIRN_SERVER_CORE_NODE_LOG_WRITER_H_
#define CAIRN_SERVER_CORE_NODE_LOG_WRITER_H_

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "server/core/node/directory_level.h"
#include "server/core/node/peers.h"

namespace cairn::server {

// A received snapshot that is loaded, but is not the member's state yet.
struct ReceivedState {
  storage::SnapshotManifest manifest;
  std::string directory;
};

class LogWriter : NodePart {
 public:
  // `on_switched` is called once the log store has durably named a received state.
  LogWriter(NodeContext& context, Peers& peers, std::function<void()> on_switched);

  // `received` must be set if `ready` has a snapshot. `copied_at` is StateHashes::copied_at().
  void Write(raft::Ready& ready, const std::optional<ReceivedState>& received, raft::LogIndex copied_at);
  void Tick(absl::Duration now) { TellRaft(now); }
  // How long the current sync has taken so far; 0 if there is none.
  absl::Duration SyncTime(absl::Duration now) const;
  // True if the oldest write has taken `limit`, and a possible successor has been much faster.
  bool Stalls(absl::Duration limit);

  // All entries up to this index are on this member's disk.
  raft::LogIndex persisted() const { return persisted_; }
  // True while a write that replaces the state is in flight.
  bool switching() const { return switching_; }
  storage::Level directory_level() const { return directory_level_.level(); }

 private:
  struct InFlight {
    raft::Term last_term;
    raft::LogIndex last_index;  // 0 if the write has no entries
    std::vector<raft::Message> messages;
    absl::Duration began;
    std::optional<absl::Duration> stored_elsewhere;  // when a possible successor had the entries
    bool changes_vote = false;                       // It has a new term or vote.
    raft::LogIndex switches_to;                      // 0 if the state stays
  };

  void OnWritten(const absl::Status& status);
  // Tells Raft whether the disk is too busy for an election.
  void TellRaft(absl::Duration now);

  Peers& peers_;
  const std::function<void()> on_switched_;
  std::deque<InFlight> in_flight_;
  // A hard state with only a new commit index needs no write of its own, and waits for the next one.
  std::optional<raft::HardState> unwritten_;
  raft::HardState submitted_ = log_.initial_hard_state();
  size_t votes_in_flight_ = 0;  // writes with `changes_vote`
  absl::Duration synced_at_;    // when the last write ended
  raft::LogIndex persisted_ = log_.LastIndex();
  bool switching_ = false;
  DirectoryLevel directory_level_{store().level(), log_.initial_conf_changes()};
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_LOG_WRITER_H_
