// What the doors know of the server: propose a change, read, watch, leases, members. Nothing else.
//
// Thread safety: all calls and all callbacks on the core loop's thread.
// Every callback is called exactly once, also when the member stops (kStopped) or the time limit passes.
#ifndef CAIRN_SERVER_CORE_KERNEL_KERNEL_H_
#define CAIRN_SERVER_CORE_KERNEL_KERNEL_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "proto/errors.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/internal/command.pb.h"
#include "raft/raft.h"
#include "server/core/kernel/integrity_status.h"
#include "server/core/kernel/kernel_stats.h"
#include "storage/mvcc/store.h"
#include "storage/ports/log_store.h"
#include "storage/ports/snapshot.h"
#include "storage/ports/types.h"

namespace cairn::server {

class Loop;
class SystemListener;
class WatchHub;

struct MemberInfo {
  raft::NodeId id;
  std::string name;  // empty until the member has said so through the log
  std::vector<std::string> peer_urls;
  std::vector<std::string> client_urls;
  bool is_learner = false;    // as etcd shows it: what the member is meant to be
  bool auto_promote = false;  // a learner that becomes a voter once it has caught up
  bool votes = false;         // in Raft, now
  bool started = false;       // its data directory is known
  raft::NodeId replaces;      // leaves when this one can vote; 0 = nobody
  std::string problem;        // why this member takes nothing from it; empty: no reason is known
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
  bool is_learner = false;
  std::vector<raft::PeerStatus> peers;  // the leader's view; empty on others
  std::vector<raft::NodeId> connected;  // members whose connections to and from this one stand
  std::vector<std::string> problems;    // for Status.errors, etcd's texts: "etcdserver: no leader", …; alarms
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

  // --- Identity (constant) ---
  virtual uint64_t cluster_id() const = 0;
  virtual raft::NodeId self() const = 0;
  virtual Loop& loop() = 0;

  // --- Writing ---
  // Replicates and applies `command` (origin and request_id are filled in here), then answers from this
  // member's own apply. State-independent checks are the caller's (store().Check). kTooManyRequests,
  // kNoLeader, kRequestTooLarge: nothing happened; the timeouts and kLeaderChanged: unknown.
  virtual void Propose(internal::Command command, Done done) = 0;

  // --- Reading ---
  // Linearizable unless request.serializable.
  virtual void Range(etcdserverpb::RangeRequest request, Done done) = 0;
  // A transaction without writes and without nested transactions; local when every operation is serializable.
  virtual void ReadTxn(etcdserverpb::TxnRequest request, Done done) = 0;
  // Calls back when this member has applied everything that was committed when the call came (ReadIndex).
  virtual void LinearizableBarrier(ErrorDone done) = 0;
  virtual void HashKv(storage::Revision at, Done done) = 0;
  // What this member has of these scopes now (Store::StartScan), without asking anybody: after a barrier it
  // is linearizable. `visit` is called until `done` is; the result has no body.
  virtual void Scan(std::vector<storage::ScanScope> scopes, storage::Store::ScanVisitor visit, Done done) = 0;

  // --- Leases (grants and revokes are proposals) ---
  virtual void LeaseKeepAlive(storage::LeaseId id, LeaseDone done) = 0;
  virtual void LeaseTimeToLive(storage::LeaseId id, LeaseDone done) = 0;

  // --- Watching ---
  virtual WatchHub& watches() = 0;
  // Of the server's own tables. The listener lives until it is removed; it hears of what is applied from now
  // on.
  virtual void AddSystemListener(SystemListener* listener) = 0;
  virtual void RemoveSystemListener(SystemListener* listener) = 0;

  // --- The cluster ---
  virtual std::vector<MemberInfo> Members() const = 0;  // by id
  virtual KernelStatus GetStatus() const = 0;
  // KernelStatus::is_learner, cheap enough to be asked for every call.
  virtual bool is_learner() const = 0;
  virtual KernelStats GetStats() const = 0;
  virtual IntegrityStatus GetIntegrity() const = 0;
  // What this member has stored was read and found damaged. OK: it serves nothing until its state has been
  // replaced by the leader's. FAILED_PRECONDITION: why that cannot be; it goes on as it is.
  virtual absl::Status ReportDamage(const absl::Status& damage) = 0;
  // Reads stored entries of the Raft log that are committed, from `from` on, about `bytes` of them, and
  // verifies each. A log that is damaged is cut behind the damage as soon as the state can do without it.
  virtual void CheckLog(raft::LogIndex from, size_t bytes,
                        absl::AnyInvocable<void(storage::CheckedEntries)> done) = 0;
  // Adds, removes, … a member (the id of a new one is chosen by the caller), checked as etcd does, by the
  // leader too. Answers when the configuration has followed, or with kTimeout: then the outcome is seen in
  // Members().
  virtual void ChangeMembers(internal::MemberChange change, ErrorDone done) = 0;
  // A copy of this member's state, for a backup. FAILED_PRECONDITION, RESOURCE_EXHAUSTED, UNAVAILABLE with
  // text.
  using SnapshotDone = absl::AnyInvocable<void(absl::StatusOr<std::shared_ptr<storage::SnapshotSource>>)>;
  virtual void TakeSnapshot(SnapshotDone done) = 0;
  virtual raft::Term term() const = 0;
  virtual raft::NodeId leader() const = 0;  // 0 = none known
  // kNotLeader, kBadLeaderTransferee, kTimeout.
  virtual void MoveLeader(raft::NodeId to, ErrorDone done) = 0;
  // Time since this member last knew of a leader; 0 while it does. For calls with metadata `hasleader`.
  virtual absl::Duration TimeWithoutLeader() const = 0;
  // How old what this member has may be: 0 while it is in step with a leader, else the time since it last
  // was, or since its start.
  virtual absl::Duration StateAge() const = 0;
  // What this member has is no answer, however old an answer may be: there is a leader, and since its start
  // the member has not come to what that leader had; or it has nothing at all yet.
  virtual bool IsCatchingUp() const = 0;

  // --- The store, for reading positions, leases and checks ---
  virtual storage::Store& store() = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_KERNEL_H_
