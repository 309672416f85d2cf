// Receives a snapshot of another member's state and makes it ready to take the place of this one's.
//
//   offer ─▶ Receive (what of it is here?) ─▶ pull parts ─▶ Finish, Load ─▶ Owner::InstallSnapshot ─▶
//   Installed()
//
// One at a time. It pulls: a few parts are asked for at once, each is on disk before another takes its place
// in the window, so memory is bounded and a slow disk slows the sender down. What has been received stays
// when the transfer breaks off (a lost connection, another leader, a crash); the next offer goes on from it.
//
// Parts travel on the ordinary peer connection, which avoids a second transport. The window allows 1 MiB in
// flight, so that heartbeats wait about a millisecond on a fast link. The connection keeps the order, so only
// a gap proves that parts were lost. After a silence, the receiver repeats just one request, because the link
// may only be slow.
//
// Thread safety: none; belongs to the core loop. Messages are not trusted: what was not asked for is ignored,
// and what arrives is believed only once its checksum is right.
// Survives a crash: as storage::StateKeeper says; nothing of its own.
#ifndef CAIRN_SERVER_CORE_NODE_SNAPSHOT_RECEIVER_H_
#define CAIRN_SERVER_CORE_NODE_SNAPSHOT_RECEIVER_H_

#include <compare>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/lifetime.h"
#include "raft/types.h"
#include "server/loop/ports.h"
#include "storage/mvcc/state_keeper.h"

namespace cairn::server {

class SnapshotReceiver {
 public:
  struct Limits {
    uint64_t part_bytes = 256 << 10;
    size_t window = 4;                               // parts asked for or waiting for the disk
    absl::Duration resend_after = absl::Seconds(2);  // without a byte of any part
    absl::Duration give_up_after = absl::Seconds(15);
    absl::Duration say_alive_every = absl::Seconds(2);
    int max_damaged = 3;  // files that arrive with another content than promised
  };

  class Owner {
   public:
    virtual ~Owner() = default;
    virtual void SendSnapshotMessage(raft::NodeId to, SnapshotMessage message) = 0;
    // Whether it would take this member further, and comes from who may offer it; the reason if not.
    // ALREADY_EXISTS: this member has all of it, so its log goes on behind it as if it had been installed.
    virtual absl::Status JudgeSnapshot(raft::NodeId from, const storage::SnapshotManifest& manifest) = 0;
    // Comes before the loading. The receiver destroys the result off the loop first, unless it is null.
    virtual std::shared_ptr<void> FreeMemoryFor(const storage::SnapshotManifest& /*manifest*/) {
      return nullptr;
    }
    // It is loaded and may be switched to; after OK Installed() is to follow. ALREADY_EXISTS as above.
    virtual absl::Status InstallSnapshot(const storage::SnapshotManifest& manifest,
                                         const std::string& directory) = 0;
    // The transfer has ended without that.
    virtual void OnSnapshotGivenUp(raft::NodeId from, const std::string& why) = 0;
  };

  struct Progress {
    raft::NodeId from;  // 0: nothing is being received
    raft::LogIndex index;
    uint64_t received_bytes = 0;
    uint64_t total_bytes = 0;
    bool loading = false;  // everything is here
  };

  // All outlive the receiver.
  SnapshotReceiver(Loop& loop, storage::StateKeeper& keeper, Owner& owner, const Limits& limits);

  void OnOffer(raft::NodeId from, const SnapshotMessage& offer);
  void OnPart(raft::NodeId from, const SnapshotMessage& part);
  // A long message from the peer is arriving. The next part is that message, or waits behind it.
  void OnBytes(raft::NodeId from);
  // The sender has no more of it.
  void OnEnd(raft::NodeId from, const SnapshotMessage& end);
  void OnPeerDown(raft::NodeId peer);
  void Tick();

  // The state is switched.
  void Installed();

  // The log has brought this member to `applied`, and its state is sound: what is left here of a snapshot up
  // to there is removed. Not before the member was in step with its leader: that of an earlier life may be of
  // any index.
  void TidyUp(raft::LogIndex applied);

  bool active() const { return session_ != nullptr; }
  Progress progress() const;
  uint64_t installed() const { return installed_; }
  uint64_t bytes_received() const { return bytes_received_; }

 private:
  enum class Stage : uint8_t { kPreparing, kPulling, kLoading, kInstalling };
  struct Position {
    size_t file = 0;
    uint64_t offset = 0;
    auto operator<=>(const Position&) const = default;
  };
  struct Part {
    Position at;
    raft::Payload data;
  };
  struct Session {
    raft::NodeId from;
    std::shared_ptr<const storage::SnapshotManifest> manifest;
    Stage stage = Stage::kPreparing;
    std::shared_ptr<storage::SnapshotSink> sink;
    std::vector<uint64_t> present;  // of each file, on disk
    Position accepts;               // the next part that is taken
    Position asks;                  // the next part to ask for
    size_t asked = 0;               // parts on their way
    std::deque<Part> parts;         // arrived, not on disk yet
    bool fills_gap = false;         // All parts from `accepts` on were asked for again.
    int damaged = 0;
    absl::Duration moved_at;  // something arrived or was written
    absl::Duration asked_at;
    absl::Duration said_at;  // anything to the sender
  };
  using SessionPtr = std::shared_ptr<Session>;

  void Begin(raft::NodeId from, std::shared_ptr<const storage::SnapshotManifest> manifest);
  void FindPresent(const SessionPtr& session);
  void Pull();
  void Ask(const Position& at, uint64_t bytes);
  void WriteNext();
  void OnWritten(const SessionPtr& session, const Part& part, const absl::Status& status);
  void FinishIfWhole();
  void FreeMemory(const SessionPtr& session);
  void Load(const SessionPtr& session);
  void OnLoaded(const SessionPtr& session, const absl::StatusOr<std::string>& directory);
  // The keeper's call or the sink's has returned. False: the session it was for is no more.
  bool WorkEnded(const SessionPtr& session);
  // Not wanted: tells the sender, who goes on with its log if this member has all of it.
  void Decline(raft::NodeId from, uint64_t snapshot_id, const absl::Status& why);
  // Back to nothing, telling the sender if `why` is not empty.
  void GiveUp(const std::string& why);
  void SendEnd(raft::NodeId to, uint64_t snapshot_id, const std::string& why);

  uint64_t PartBytes(const Session& session, const Position& at) const;
  Position FirstMissing(const Session& session, size_t file) const;
  Position After(const Session& session, const Position& at) const;
  static bool IsEnd(const Session& session, const Position& at) {
    return at.file >= session.manifest->files.size();
  }

  Loop& loop_;
  storage::StateKeeper& keeper_;
  Owner& owner_;
  const Limits limits_;

  SessionPtr session_;
  bool working_ = false;  // the keeper or a sink is at work: one call at a time, of this session or the last
  struct Offer {
    raft::NodeId from;
    std::shared_ptr<const storage::SnapshotManifest> manifest;
  };
  std::optional<Offer> next_;  // begins when the work for the session before has ended

  // Of the snapshot whose files may lie here; 0: of an earlier life.
  std::optional<raft::LogIndex> left_ = raft::LogIndex(0);

  uint64_t installed_ = 0;
  uint64_t bytes_received_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_SNAPSHOT_RECEIVER_H_
