// What the APIs know of a member. Every call that reads or changes users' data or the cluster takes the
// caller first. The call checks the caller's rights, unless its comment says otherwise. MemberKernel adds
// what only the member's own work needs.
//
// Thread safety: all calls and callbacks run on the core loop.
// Every callback is called exactly once, also when the member stops (kStopped) or the time limit passes.
#ifndef CAIRN_SERVER_CORE_KERNEL_KERNEL_H_
#define CAIRN_SERVER_CORE_KERNEL_KERNEL_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "proto/errors.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/internal/command.pb.h"
#include "raft/raft.h"
#include "server/access/caller.h"
#include "server/core/kernel/integrity_status.h"
#include "server/core/kernel/kernel_stats.h"
#include "server/core/kernel/log_follower.h"
#include "server/core/kernel/visible.h"
#include "storage/mvcc/store.h"
#include "storage/ports/snapshot.h"
#include "storage/ports/types.h"

namespace cairn::server {

class Loop;
class SystemListener;
class WatchHub;

// What a member is meant to be. etcd's API shows an observer as a learner.
enum class MemberRole : uint8_t {
  kVoter,
  kLearner,   // It refuses most calls.
  kObserver,  // It serves every call, and never votes.
};

inline MemberRole RoleOf(const internal::MemberRecord& member) {
  return member.observer()  ? MemberRole::kObserver
         : member.learner() ? MemberRole::kLearner
                            : MemberRole::kVoter;
}

struct MemberInfo {
  raft::NodeId id;
  std::string name;  // empty until the member has said so through the log
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  MemberRole role = MemberRole::kVoter;
  bool auto_promote = false;    // a learner that becomes a voter once it has caught up
  bool votes = false;           // in Raft, now
  bool started = false;         // its data directory is known
  raft::NodeId replaces;        // leaves when this one can vote; 0 = nobody
  std::string problem;          // why this member takes nothing from it; empty: no reason is known
  uint64_t incarnation = 0;     // of its data directory; 0 = not known
  int64_t snapshot_unix_s = 0;  // when it last sent a whole snapshot to a client, to the hour; 0 = never
  internal::AlarmChange::Author space_alarm = internal::AlarmChange::UNKNOWN;  // as in MemberRecord
  std::string planned_name = {};  // what the operator has called it; empty once `name` is set
};

struct KernelStatus {
  raft::NodeId leader;  // 0 = none known
  raft::Term term;
  raft::LogIndex last_index;
  raft::LogIndex committed_index;
  raft::LogIndex applied_index;
  uint64_t disk_bytes = 0;
  uint64_t live_bytes = 0;
  uint64_t quota_bytes = 0;
  bool history_gives_way = false;  // The quota stops no write, however much the disk holds now.
  uint64_t memory_bytes = 0;
  uint64_t memory_limit_bytes = 0;  // 0 = none
  bool memory_is_full = false;      // The member refuses growth.
  MemberRole role = MemberRole::kVoter;
  std::vector<raft::PeerStatus> peers;  // the leader's view; empty on others
  std::vector<raft::NodeId> connected;  // members whose connections to and from this one stand
  bool in_step = true;                  // It has applied what its leader had committed when they met.
  bool stands_still = false;  // Its log or its state has taken no write for several election timeouts.
  std::vector<raft::NodeId> awaited_links;  // running voters that have not been connected since the start
  std::vector<std::string> problems;  // for Status.errors, etcd's texts: "etcdserver: no leader", …; alarms
                                      // are not among them
};

struct LeaseTime {
  ClientError error = ClientError::kOk;
  int64_t ttl_s = 0;  // keep-alive: 0 = no such lease; time to live: -1 = no such lease
  int64_t granted_ttl_s = 0;
};

class Kernel {
 public:
  virtual ~Kernel() = default;

  using Done = absl::AnyInvocable<void(storage::Result&&)>;
  using LeaseDone = absl::AnyInvocable<void(LeaseTime)>;
  using ErrorDone = absl::AnyInvocable<void(ClientError)>;
  using SnapshotDone = absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<storage::SnapshotSource>>)>;
  using FollowDone = absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<LogFollower>>)>;

  // --- Facts about this member, for headers, probes and metrics ---
  virtual uint64_t cluster_id() const = 0;
  virtual raft::NodeId self() const = 0;
  virtual Loop& loop() = 0;
  virtual raft::Term term() const = 0;
  virtual raft::NodeId leader() const = 0;  // 0 = none known
  virtual MemberRole role() const = 0;
  virtual std::vector<MemberInfo> Members() const = 0;  // by id
  virtual KernelStatus GetStatus() const = 0;
  virtual KernelStats GetStats() const = 0;
  virtual IntegrityStatus GetIntegrity() const = 0;
  // Valid only in this turn of the loop, because a snapshot can replace the store.
  virtual const storage::StoreStatus& store_status() const = 0;
  // 0 while a leader is known.
  virtual absl::Duration TimeWithoutLeader() const = 0;
  // The state has every write that was committed longer ago than this, also after a restart.
  virtual absl::Duration StateAgeBound() const = 0;
  // The age that answers state. It is the bound, or 0 while the member keeps up with a leader.
  virtual absl::Duration StateAge() const = 0;
  // Calls `done` when the state has every write that was committed before the call. Works on a learner too.
  virtual void ConfirmAge(const Caller& caller, ErrorDone done) = 0;
  // True until a new or rebuilt member has caught up once, because its rights may be far too old. Also true
  // below storage::kFloorLevel. The gate then admits only calls about the member itself. False during a
  // quarantine, in which calls fail with kCorrupt.
  virtual bool IsNew() const = 0;
  // True if the level is why the member is new.
  virtual bool HasOldLevel() const = 0;
  // True if Members() has the name and the client URLs with which this member was started.
  virtual bool IsPublished() const = 0;
  // True if even a stale read must not be answered: the member is new, or has not caught up with a known
  // leader since the start.
  virtual bool IsCatchingUp() const = 0;
  // True if this member's disk has stalled for long, and the cluster goes on under another leader.
  virtual bool IsLeftBehind() const = 0;

  // --- Rights on what the kernel does not read itself: services, configurations and records of the system
  // space --- Checks against the rights that this member has applied, so call it in the turn that makes the
  // answer. The status is worded for the cairn APIs. A refusal is audited. See also Route::keeps_rights.
  virtual absl::Status Check(const Caller& caller, const storage::Need& need) = 0;
  // The same for the start of a call: a refusal is final only after MemberKernel::CatchUp(). Calls `done` at
  // once if the caller has the rights.
  virtual void Authorize(const Caller& caller, std::vector<storage::OwnedNeed> needs,
                         absl::AnyInvocable<void(absl::Status)> done) = 0;
  // Asks without any consequence, for an answer that leaves out what the caller may not see.
  virtual bool Allows(const Caller& caller, const storage::Need& need) = 0;
  // What a list may show. `right` is the right by which the list is filtered.
  virtual Visible VisibleTo(const Caller& caller, internal::Right right) = 0;

  // --- Writes ---
  // Replicates `command`, and answers when this member has applied it. The API checks the form first
  // (StoreStatus::Check). After a timeout or kLeaderChanged, the outcome is unknown.
  virtual void Propose(const Caller& caller, internal::Command command, Done done) = 0;
  // Deletes a key that an unfinished call has put at `revision`, unless it has been written since. It checks
  // no right, because that call may have ended with its login.
  virtual void TakeBackPut(const std::string& key, storage::Revision revision, Done done) = 0;

  // --- Reads ---
  // Linearizable unless request.serializable is set.
  virtual void Range(const Caller& caller, etcdserverpb::RangeRequest request, Done done) = 0;
  // Runs Store::StartRangeChunk on the keys of the range that follow `after`, or on the whole range if
  // `after` is empty. Each chunk needs the right on the whole range. Linearizable unless request.serializable
  // is set.
  virtual void RangeChunk(const Caller& caller, etcdserverpb::RangeRequest request, std::string after,
                          Done done) = 0;
  // Runs a transaction without writes or nested transactions.
  virtual void ReadTxn(const Caller& caller, etcdserverpb::TxnRequest request, Done done) = 0;
  // Calls `done` when this member has applied everything that was committed before the call. Needs no right.
  virtual void LinearizableBarrier(const Caller& caller, ErrorDone done) = 0;
  virtual void HashKv(const Caller& caller, storage::Revision at, Done done) = 0;
  // Runs Store::StartScan on this member's state. The result has no body. Only the scopes in etcd's space are
  // checked: the API must check what it shows of the system space.
  virtual void Scan(const Caller& caller, std::vector<storage::ScanScope> scopes,
                    storage::Store::ScanVisitor visit, Done done) = 0;

  // --- Reads of this member's state that work as in storage::Store ---
  virtual ClientError ListLeases(const Caller& caller, std::vector<storage::LeaseInfo>* leases) = 0;
  // Leaves out the leases for which ListLeases() would refuse.
  virtual std::vector<storage::LeaseInfo> ReadableLeases(const Caller& caller) = 0;
  virtual ClientError KeysOfLease(const Caller& caller, storage::LeaseId id,
                                  std::vector<std::string>* keys) = 0;
  // These four calls and AddSystemListener() check nothing. The API must check what it shows of their data.
  virtual absl::StatusOr<std::optional<storage::TableValue>> FindSystem(const Caller& caller,
                                                                        std::string_view key) = 0;
  virtual absl::Status ReadTables(const Caller& caller, absl::FunctionRef<void(storage::TableReader&)> read,
                                  std::function<void()> wake) = 0;
  virtual std::shared_ptr<const std::string> KeyValueAt(const Caller& caller, storage::Space space,
                                                        storage::EventPosition position) = 0;
  virtual absl::StatusOr<storage::Revision> ScanEvents(const Caller& caller, storage::Revision from,
                                                       storage::Revision to, absl::Duration budget,
                                                       std::function<bool(storage::RevisionEvents&&)> visit,
                                                       std::function<void()> wake) = 0;

  // --- Leases. Grants and revocations are writes. ---
  // A lease of the store's own needs only a login here. The API must check the right on what the lease keeps
  // alive.
  virtual void LeaseKeepAlive(const Caller& caller, storage::LeaseId id, LeaseDone done) = 0;
  virtual void LeaseTimeToLive(const Caller& caller, storage::LeaseId id, LeaseDone done) = 0;

  // --- Watches ---
  // The hub checks the caller of each stream.
  virtual WatchHub& watches() = 0;
  // The listener hears of every later change of all keys and tables, and must live until it is removed.
  virtual void AddSystemListener(const Caller& caller, SystemListener* listener) = 0;
  virtual void RemoveSystemListener(SystemListener* listener) = 0;

  // --- The cluster ---
  // Answers when Raft's configuration has followed the change. After kTimeout, Members() shows the outcome.
  virtual void ChangeMembers(const Caller& caller, internal::MemberChange change, ErrorDone done) = 0;
  // Fails with kNotLeader, kBadLeaderTransferee or kTimeout.
  virtual void MoveLeader(const Caller& caller, raft::NodeId to, ErrorDone done) = 0;
  // Makes a copy of this member's state for a backup.
  virtual void TakeSnapshot(const Caller& caller, SnapshotDone done) = 0;
  // Starts to read the log behind `after`, or behind the current state. Passes a linearizable barrier first.
  virtual void FollowLog(const Caller& caller, std::optional<LogPosition> after, FollowDone done) = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_KERNEL_H_
