// A simulated member: disks that outlive it, and one life of its process after the other.
#ifndef CAIRN_TESTS_SIMULATION_MEMBER_H_
#define CAIRN_TESTS_SIMULATION_MEMBER_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "server/core/node/node.h"
#include "tests/engines/memory_log_store.h"
#include "tests/engines/memory_state_keeper.h"
#include "tests/simulation/network.h"
#include "tests/simulation/scheduler.h"
#include "tests/simulation/sim_loop.h"

namespace cairn::sim {

struct DiskFaults {
  absl::Duration sync = absl::Microseconds(200);
  double shortest_share = 0.25;  // A sync takes between this share of `sync` and all of it.
  double slow_sync = 0;
  absl::Duration slow_sync_time = absl::Milliseconds(300);
  double cold = 0;  // share of reads that are not in memory
};

class Member final : public server::NodeObserver {
 public:
  Member(Scheduler& scheduler, Network& network, Dice& dice, server::NodeOptions options,
         const DiskFaults& faults, double clock_rate);
  ~Member() override;

  void Start();
  // The log is what it once was. The state is made anew from it, so it must have every entry. Not while it
  // runs.
  void RestoreLog(const storage::MemoryLogDisk& copy);
  // The disk is replaced by an empty one. Not while it runs.
  void Wipe();
  // The address at which it listens, and which its settings advertise. It changes only while it does not run.
  const std::string& url() const { return url_; }
  void SetUrl(std::string url);
  static std::string FirstUrlOf(raft::NodeId id);
  // It has been removed from the cluster, or is lost: it never runs again.
  void Retire() { retired_ = true; }
  // Its disk is an older copy of what it has been: nobody may listen to it.
  void SetOldCopy(bool old_copy) { old_copy_ = old_copy; }
  bool old_copy() const { return old_copy_; }
  // Its state may differ from what the log says: nobody believes what it shows.
  void SetSuspect(bool suspect) { suspect_ = suspect; }
  bool suspect() const { return suspect_; }
  // Selects the program for the member's next life: the build whose newest feature level is `newest`.
  void InstallBuild(storage::Level newest);
  static std::string VersionOf(storage::Level newest);
  storage::Level newest_level() const { return options_.build.newest_level; }
  // What a member that joins is told about the others, before its first start.
  void SetMembers(std::vector<server::MemberInfo> members) { options_.members = std::move(members); }
  // The process ends. Of the disk writes under way a prefix reaches the disks.
  void Crash(bool silent);
  // It ends between two operations, the next `count` of which are still done: batches sent, log writes and
  // state writes submitted, log writes completed, parts of snapshots read and written. `then` is called at
  // that moment and has to call Crash(); what the process would have done after it does not happen.
  void CrashAfter(uint64_t count, std::function<void()> then);
  // Not after all, unless it has come to that already.
  void CancelCrash() { life_->crash = nullptr; }

  void SetFaults(const DiskFaults& faults) { faults_ = faults; }
  // Until then no sync ends, or the engine takes no write. Sooner ends what was said before.
  void StallDisk(absl::Duration until);
  void RefuseWrites(absl::Duration until) { refuse_until_ = until; }
  // What its state has stored can be read no more, but for what is in memory. Another state is sound.
  void RotState();
  // The next sync of its log fails, or not after all.
  void FailNextSync(bool fails) { fails_next_sync_ = fails; }
  static absl::Status FailedSync() { return absl::DataLossError("the disk could not sync the log"); }
  // An append has heard of it, in this life. A cut tells nobody: what follows it fails, too.
  bool sync_failed() const { return sync_failed_; }
  void Pause() { life_->loop.Pause(); }
  void Resume() { life_->loop.Resume(); }

  bool running() const { return life_ != nullptr; }
  bool retired() const { return retired_; }
  // Its disk has been in use, so it knows who it is.
  bool has_identity() const { return has_identity_; }
  bool founds() const { return options_.found_cluster; }
  // The newest that it knows, or knew when it ended.
  const raft::Configuration& configuration() const {
    return running() ? life_->node->raft().configuration() : last_configuration_;
  }
  uint64_t incarnation() const { return options_.incarnation; }
  bool wiped() const { return wiped_; }
  bool paused() const { return life_ != nullptr && life_->loop.paused(); }
  bool leads() const {
    return running() && !life_->dying && life_->node->raft().role() == raft::Role::kLeader;
  }
  raft::NodeId id() const { return options_.self; }
  server::Node& node() { return *life_->node; }
  const raft::Raft& raft() const { return life_->node->raft(); }
  storage::Store& store() { return life_->keeper->store(); }
  const storage::LogStore& log() const { return *life_->log; }
  const storage::MemoryLogDisk& log_disk() const { return log_disk_; }
  SimLoop& loop() { return life_->loop; }
  uint64_t lives() const { return lives_; }
  uint64_t elections_won() const { return elections_won_; }
  uint64_t snapshots_installed() const { return snapshots_installed_; }

  // Set by the cluster: called when a member can't go on.
  std::function<void(const absl::Status&)> on_fatal;
  std::function<void(raft::NodeId leader, raft::Term term)> on_leader;
  // … when it has been removed from the cluster, and would end.
  std::function<void(raft::NodeId by)> on_removed;
  // … when another has refused it: its disks are an older copy. A fatal error, unless this is set.
  std::function<void(raft::NodeId by, const std::string& why)> on_outdated;
  std::function<void(const std::string& problem)> on_founding_problem;
  // … when the state of another member has taken the place of its own.
  std::function<void()> on_state_replaced;
  std::function<void()> on_quarantined;  // in the middle of its turn
  std::function<void()> on_must_reopen;  // in the middle of its turn
  size_t deletion_bytes = storage::StoreOptions().deletion_bytes;
  // Before anything happens in a new life: its state is open.
  std::function<void()> on_open;
  // The login with which the simulator's operators and watchers call it.
  Caller login = Caller::Anonymous();
  // What it would write to its log of events.
  std::function<void(std::string)> on_note;
  // Optional, before Start: the result of each sync of its log.
  std::function<absl::Status()> sync_fault;
  // Entries of its log that cannot be read any more.
  std::set<raft::LogIndex> unreadable;
  // Before anything goes to the disk of its log.
  std::function<void(const storage::LogWrite&)> on_append;
  // Before anything leaves this member.
  std::function<void(raft::NodeId to, const server::PeerBatch&)> on_send;
  // Optional, before Start: puts another keeper in front of this member's own, for states that are wrong.
  std::function<std::unique_ptr<storage::StateKeeper>(storage::StateKeeper& own)> wrap_keeper;

  // NodeObserver
  void OnLeader(raft::NodeId leader, raft::Term term) override;
  void OnPublished() override {}
  void OnFatal(const absl::Status& reason) override;
  void OnApplyStalled(const absl::Status& /*reason*/) override {}
  void OnApplyResumed(absl::Duration /*after*/) override {}
  void OnStandingStill(raft::NodeId member, bool stands_still) override;
  void OnCaughtUp() override;
  void OnFounding(const std::vector<raft::NodeId>& /*missing*/, const std::string& problem) override {
    if (!problem.empty() && on_founding_problem) on_founding_problem(problem);
  }
  void OnRemoved(raft::NodeId by) override;
  void OnLevelRaised(storage::Level level) override;
  void OnSnapshotSent(raft::NodeId to, raft::LogIndex index) override;
  void OnSnapshotFailed(raft::NodeId to, const std::string& why) override;
  void OnSnapshotOffered(raft::NodeId from, const storage::SnapshotManifest& manifest) override;
  void OnSnapshotGivenUp(raft::NodeId from, const std::string& why) override;
  void OnStateReplaced(const storage::SnapshotManifest& manifest) override;
  void OnIndexDropped() override { Note("frees its index"); }
  void OnMustReopen() override { on_must_reopen(); }
  void OnQuarantined(const std::string& why) override;
  void OnRebuilt() override;
  void OnWritesStopped(const std::string& why) override;
  void OnWritesResumed() override;
  void OnOutdated(raft::NodeId by, const std::string& why) override;

 private:
  class MemberRandom final : public server::Random {
   public:
    explicit MemberRandom(uint64_t seed) : dice_(seed) {}
    uint64_t Next() override { return dice_.Next(); }

   private:
    Dice dice_;
  };
  // The ports, with crash points.
  class MemberNet final : public server::Net {
   public:
    explicit MemberNet(Member& member) : member_(member) {}
    bool Send(raft::NodeId to, server::PeerBatch batch) override;
    void SetPeers(std::vector<server::PeerAddress> peers, std::vector<raft::NodeId> removed) override;
    void DoubtAddresses(bool doubt) override { member_.network_.DoubtAddresses(member_.id(), doubt); }

   private:
    Member& member_;
  };
  class MemberLog final : public storage::MemoryLogStore {
   public:
    MemberLog(Member& member, storage::MemoryLogStoreOptions options);
    void Append(storage::LogWrite write, absl::AnyInvocable<void(absl::Status)> done) override;
    absl::StatusOr<std::vector<raft::Entry>> Entries(raft::LogIndex begin, raft::LogIndex end,
                                                     size_t max_bytes) override;

   private:
    Member& member_;
  };
  struct Life {
    Life(Scheduler& scheduler, Dice& dice, Member& member, double clock_rate)
        : loop(scheduler, dice, clock_rate), net(member), random(dice.Next()) {}
    SimLoop loop;
    MemberNet net;
    MemberRandom random;
    std::unique_ptr<MemberLog> log;
    std::unique_ptr<storage::MemoryStateKeeper> keeper;
    std::unique_ptr<storage::StateKeeper> wrapper;
    std::unique_ptr<server::Node> node;
    std::deque<absl::AnyInvocable<void()>> held;  // disk operations that a stall holds up

    // A crash point, and what the disks had been given when it was reached.
    uint64_t operations_left = 0;
    std::function<void()> crash;
    bool dying = false;
    size_t log_writes = 0;
    size_t state_writes = 0;
  };

  void Note(std::string event) {
    if (on_note) on_note(std::move(event));
  }
  storage::PostFn DiskDelay();
  void Release();
  storage::MemoryStateHome::State* current_state();  // nullptr: there is none yet
  size_t unflushed_writes();                         // of it
  // One more operation is about to be done. False: the process has ended before it.
  bool Operate();

  Scheduler& scheduler_;
  Network& network_;
  Dice& dice_;
  server::NodeOptions options_;
  std::string url_ = FirstUrlOf(options_.self);
  const double clock_rate_;
  DiskFaults faults_;
  absl::Duration stalled_until_;
  absl::Duration refuse_until_;
  bool fails_next_sync_ = false;
  bool sync_failed_ = false;

  storage::MemoryLogDisk log_disk_;
  storage::MemoryStateHome state_home_;
  std::unique_ptr<Life> life_;
  bool retired_ = false;
  bool wiped_ = false;
  bool old_copy_ = false;
  bool suspect_ = false;
  bool has_identity_ = false;
  // Imitates the server's record: the stored state has caught up once it reaches this index.
  std::optional<raft::LogIndex> caught_up_at_;
  raft::Configuration last_configuration_;
  uint64_t lives_ = 0;
  uint64_t elections_won_ = 0;
  uint64_t snapshots_installed_ = 0;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_MEMBER_H_
