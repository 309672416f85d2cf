// The replicated store: keys with revisions, transactions, leases' keys, compaction. Deterministic: the same
// entries give the same state on every member. It knows nothing of Raft beyond "apply this entry at this
// index".
//
// Thread safety: everything on the core loop's thread. Slow reads go through OffloadFn.
// Survives a crash: state up to the applied index that the engine comes back with; the log replays the rest.
// Responses are made as protobuf wire bytes *without* the header field: the door puts the header in front
// (protobuf fields may be concatenated), so that values are copied once.
#ifndef CAIRN_STORAGE_MVCC_STORE_H_
#define CAIRN_STORAGE_MVCC_STORE_H_

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "proto/errors.h"
#include "proto/etcd/rpc.pb.h"
#include "proto/internal/command.pb.h"
#include "raft/types.h"
#include "storage/auth/authorize.h"
#include "storage/mvcc/history_by_user.h"
#include "storage/mvcc/operation_counts.h"
#include "storage/mvcc/quota_use.h"
#include "storage/ports/blob_store.h"
#include "storage/ports/state_engine.h"
#include "storage/ports/tables.h"
#include "storage/ports/types.h"

namespace cairn::storage {

class TableCommand;

// Runs `work` on a thread that may block, then `done` on the core loop.
using OffloadFn = std::function<void(absl::AnyInvocable<void()> work, absl::AnyInvocable<void()> done)>;

// Where one change stands in the event log: the revision and the position within it.
struct EventPosition {
  Revision main;
  int64_t sub = 0;
  auto operator<=>(const EventPosition&) const = default;
};

// One change of one key, of any space. `wire` is the serialized mvccpb.Event (type and kv, no prev_kv), made
// once and shared by the event log and all watchers.
struct Event {
  bool is_delete = false;
  Space space = Space::kEtcd;
  std::shared_ptr<const std::string> wire;
  std::string_view key;    // points into *wire
  EventPosition previous;  // where the value before stands; main 0 = there was none
};

// The later events of a revision that deletes very many keys. It makes them one by one, because together
// they would take several times the memory of their keys.
//
// A tail refers to its store. It is valid until the end of the loop's turn in which it was handed out.
class EventTail {
 public:
  virtual ~EventTail() = default;
  // Only a tail from Store::ScanEvents() reads the disk, and can fail.
  virtual absl::Status Visit(Space space, absl::FunctionRef<void(const Event&)> visit) const = 0;
  // Visits etcd's keys, but may skip a run of events if `is_wanted` refuses their lowest and highest key.
  using IsWanted = absl::FunctionRef<bool(std::string_view lowest, std::string_view highest)>;
  virtual absl::Status VisitWanted(IsWanted /*is_wanted*/,
                                   absl::FunctionRef<void(const Event&)> visit) const {
    return Visit(Space::kEtcd, visit);
  }

  bool has(Space space) const { return has_[static_cast<size_t>(space)]; }
  // The store calls this for each event.
  void Note(Space space) { has_[static_cast<size_t>(space)] = true; }

 private:
  std::array<bool, 2> has_ = {};
};

// Who has changed a table. It is known only while the change is applied, and is never stored.
struct ChangeAuthor {
  enum class Kind : uint8_t { kClient, kMember, kExpiry } kind = Kind::kClient;
  std::string user = {};
  // As in internal::CommandSource. They are empty below Level::kSafeChoices.
  std::string address = {};
  int64_t time_ms = 0;
  internal::CommandSource::Reason reason = internal::CommandSource::NONE;
};

// All changes of one revision, in order.
struct RevisionEvents {
  Revision revision;
  std::vector<Event> events;  // Read them with ForEach(), or the tail is missed.
  std::shared_ptr<const EventTail> tail = nullptr;
  std::shared_ptr<const ChangeAuthor> author = nullptr;  // null for keys, and if nothing is known
  std::vector<ChangeNote> notes = {};

  bool HasTail(Space space) const { return tail != nullptr && tail->has(space); }
  // `visit` must copy an event that it keeps. Returns false if the tail cannot be read.
  template <typename Visitor>
  bool ForEach(Space space, const Visitor& visit) const {
    for (const Event& event : events) {
      if (event.space == space) visit(event);
    }
    return !HasTail(space) || tail->Visit(space, visit).ok();
  }
};

// What a command or a read answers. `body` holds the response message's fields without the header; of a
// MemberChange it is empty (the door shows the members after it), of an AlarmChange it is an AlarmResponse's:
// the alarm that stands now, those that were cleared; of a RegistryCommand a cairn.internal.RegistryResult,
// of a ConsulCommand a ConsulResult, of a V2Command a V2Result, of a ZooKeeperCommand a ZooKeeperResult.
// With kQuotaExceeded, `body` is the error's text with the quota's name. It may name a missing right too.
struct Result {
  ClientError error = ClientError::kOk;
  Revision revision = {};  // for the header
  std::string body = {};
};

struct CommandResult {
  uint64_t request_id = 0;
  Result result;
  // Not 0: answer only when physically_compacted_revision() has reached it.
  Revision wait_for_physical_compaction;
};

// A change of the lease table, for the lessor that counts the time.
struct LeaseChange {
  enum class Kind : uint8_t { kGranted, kRemoved, kCheckpointed } kind = Kind::kGranted;
  LeaseId id;
  int64_t granted_ttl_s = 0;
  int64_t remaining_ttl_s = 0;  // kCheckpointed: 0 = full again
};

// A lease of the store's own: granted by the rules of a table (TableTxn), never by a client, which cannot
// name it either.
inline bool IsInternal(LeaseId id) { return id < LeaseId(0); }

struct LeaseInfo {
  LeaseId id;
  int64_t granted_ttl_s = 0;
  int64_t remaining_ttl_s = 0;  // last checkpoint; 0 = full; negative: the expiry has waited so long
};

inline constexpr uint64_t kHashInterval = 64;

// The largest chunk of a streamed range, unless the chunk is a single pair.
inline constexpr size_t kRangeChunkBytes = 512 << 10;

// What applying some entries brought. Nothing of it may be shown to anybody before Commit() is OK.
struct Outcome {
  std::vector<CommandResult> results;  // of commands whose origin is this member, if awaited
  std::vector<RevisionEvents> events;
  std::vector<LeaseChange> leases;
  bool members_changed = false;  // Members()
  bool configuration_changed = false;
  bool alarms_changed = false;
  bool auth_changed = false;     // a user, a role or a session token
  bool rights_narrowed = false;  // Open streams must be checked again.
  // What members compare: the hash chain at each index that is a multiple of kHashInterval, and where a term
  // begins, so that quiet clusters and restarted members are compared soon, too.
  std::vector<std::pair<raft::LogIndex, uint64_t>> hashes;
  // The hash chain after each entry, for whoever asks for another index.
  std::vector<std::pair<raft::LogIndex, uint64_t>> every_hash;
  Revision compacted;  // not 0: the compact revision is now this
  OperationCounts operations;
};

// A read that may take more than one slice. Pins its revision against removal while it lives.
class ReadRun {
 public:
  enum class Step : uint8_t {
    kDone,
    kYield,  // the slice is used up: call Resume again in a later turn of the loop
    kWait,   // a disk read is under way: `wake` will be called on the core loop, then Resume
  };
  virtual ~ReadRun() = default;
  // Works for about `budget` at most.
  virtual Step Resume(absl::Duration budget, std::function<void()> wake) = 0;
  // After kDone.
  virtual Result TakeResult() = 0;
  // What is held for the answer so far.
  virtual size_t answer_bytes() const { return 0; }
  // The comparisons and ranges that a transaction has run so far.
  virtual uint64_t txn_ranges() const { return 0; }
};

// What a look at stored events found.
struct CheckedEvents {
  absl::Status status;  // DATA_LOSS: the record at `next` is damaged
  EventPosition next;   // where to go on
  bool end = false;     // there are no more
  uint64_t events = 0;  // looked at
  uint64_t bytes = 0;
};

// What is left of the background work after a slice of it.
enum class BackgroundWork : uint8_t {
  kNone,     // nothing, until the store says so (SetOnBackgroundWork)
  kMore,     // go on in a later turn
  kRefused,  // the engine takes no write for the moment: go on a little later
};

// A part of a space: one key, or all keys with a prefix.
struct ScanScope {
  Space space = Space::kEtcd;
  std::string prefix;
  bool single = false;  // `prefix` is the one key
  bool values = true;   // false: `bytes` is left out
  bool sizes = false;   // Needs `values` to be false. Sets the sizes in TableValue.
};

// Returns the range_end that selects all keys with this prefix.
inline std::string EndOfPrefix(std::string prefix) {
  while (!prefix.empty() && prefix.back() == '\xff') prefix.pop_back();
  if (prefix.empty()) return std::string(1, '\0');
  prefix.back() = static_cast<char>(prefix.back() + 1);
  return prefix;
}

struct StoreOptions {
  uint64_t self = 0;         // this member's id, compared with Command.origin
  uint64_t database_id = 0;  // names the data directory in index checkpoints: one of another is not used
  int max_txn_ops = 128;     // of each list of a transaction
  size_t hot_value_bytes = 64 << 20;  // budget for values kept in memory
  // Of a command that writes: beyond it the caller is told kAnswerTooLarge, and all is written all the same.
  size_t max_answer_bytes = 256 << 20;
  // Flush when so many commands and events are unflushed: what a restart after a crash replays. An entry may
  // hold thousands of commands, so entries would say little.
  uint64_t flush_work = 50'000;
  // … or so many bytes of the log: it keeps what is not flushed.
  uint64_t flush_bytes = 32 << 20;
  uint64_t checkpoint_min_events =
      200'000;  // write an index checkpoint after so many events (or half the keys, if more)
  // The events of deletions may take this much memory in one commit. Further ones go into an EventTail.
  size_t deletion_bytes = 2 << 20;
};

// What a version takes on the disk beside its key and its value, about.
inline constexpr uint64_t kEventOverhead = 48;

// Estimates, which change with each write and when compacted history has been removed.
struct StoreSizes {
  uint64_t history_bytes = 0;         // on the disk
  uint64_t history_memory_bytes = 0;  // a part of the next
  uint64_t memory_bytes = 0;          // of all that grows with the state, including the services' catalogs
  uint64_t index_bytes = 0;           // the part of it that DropIndex() frees
};

// What a put, a delete or a transaction would do now, beyond what its own size shows.
struct WriteWork {
  // The command reads the same keys so often that it would hold the loop for long. Only its own member reads
  // the answer, so the others could elect a leader meanwhile.
  bool reads_too_much = false;
  uint64_t deleted_keys = 0;     // in ranges
  uint64_t rewritten_bytes = 0;  // Puts with `ignore_value` store these again.
  uint64_t answer_bytes = 0;
};

// True if Store::Commit() has written a part of a large deletion, and can write the next one at once.
bool IsCommitUnderWay(const absl::Status& status);

// What every part of a member may know about the store. None of it shows keys or values.
class StoreStatus {
 public:
  virtual ~StoreStatus() = default;

  virtual raft::LogIndex applied_index() const = 0;  // committed to the engine
  virtual raft::Term applied_term() const = 0;
  virtual raft::LogIndex flushed_index() const = 0;  // survives a crash
  virtual Revision revision() const = 0;             // visible to reads
  virtual Revision compact_revision() const = 0;     // 0 = never compacted
  virtual Revision physically_compacted_revision() const = 0;

  // Checks that do not depend on the state (empty key, duplicate keys, operation count, sort options, …),
  // done by the door before a command is proposed and again by Apply. kOk or the error.
  virtual ClientError Check(const etcdserverpb::RangeRequest& request) const = 0;
  virtual ClientError Check(const etcdserverpb::PutRequest& request) const = 0;
  virtual ClientError Check(const etcdserverpb::DeleteRangeRequest& request) const = 0;
  virtual ClientError Check(const etcdserverpb::TxnRequest& request) const = 0;

  // The feature level at which the next entry is applied.
  virtual Level level() const = 0;

  virtual std::vector<etcdserverpb::AlarmMember> Alarms() const = 0;  // by member, then type
  // Whether CORRUPT stands for so many voters that no quorum of sound ones is left (or for member 0: the
  // whole cluster). Then reads and writes of keys and leases fail kCorrupt everywhere. A corrupt minority
  // stops only itself, and that is not the store's business.
  virtual bool corrupt() const = 0;

  virtual uint64_t key_count() const = 0;  // of etcd's space
  virtual uint64_t system_key_count() const = 0;
  virtual uint64_t disk_bytes() const = 0;
  virtual uint64_t live_bytes() const = 0;  // of keys and values at the current revision, of all spaces
  virtual std::vector<QuotaUse> Quotas() const = 0;  // by kind and name
  virtual StoreSizes sizes() const = 0;
  virtual const HistoryByUser& history_by_user() const = 0;
};

class Store : public StoreStatus, public StoreFacts {
 public:
  // Loads checkpoint and events. Blocks: called before the loop starts, or off it; the store belongs to the
  // loop from its first use there on.
  static absl::StatusOr<std::unique_ptr<Store>> Open(const StoreOptions& options, StateEngine* engine,
                                                     BlobStore* checkpoints, OffloadFn offload);

  // --- Writing ---

  // Applies committed entries in order (each index = applied_index() + 1) to memory and to the pending batch.
  // A payload that does not parse is an invariant broken: the process stops.
  virtual void Apply(std::span<const raft::Entry> entries, Outcome* outcome) = 0;

  // Asked by Apply for each command of this member: when nobody waits for its result none is made, and what
  // only the answer needs is not read. Without this all have results.
  virtual void SetIsAwaited(std::function<bool(uint64_t request_id)> is_awaited) = 0;

  // Estimates how many keys the ranges of a transaction or a range delete would visit now. Reading a value
  // for a comparison counts as several keys. It reads only the index, and returns 0 for other commands.
  virtual uint64_t KeysInRanges(const cairn::internal::Command& command) const = 0;

  // Reads only the index. It visits the keys whose values the command would read.
  virtual WriteWork WorkOf(const cairn::internal::Command& command) const = 0;

  // Hands the pending batch to the engine. UNAVAILABLE: refused for now, call again later, and Apply nothing
  // until then. DATA_LOSS: what is stored is damaged where an entry or the engine needs it. This state takes
  // nothing any more, and is to be replaced. Any other error is fatal to the member. Only after OK do reads
  // see the new revision.
  virtual absl::Status Commit() = 0;

  // --- Reading (of the visible revision) ---

  // Errors of the request itself come as a run that is done at once. `request` and the store must outlive the
  // run.
  virtual std::unique_ptr<ReadRun> StartRange(const etcdserverpb::RangeRequest& request) = 0;
  // Reads the first pairs of the range in the order of the keys, up to `limit` and kRangeChunkBytes. It
  // ignores sorting, filters and `count_only`. The body has `kvs` and `more`. `request` must outlive the run.
  virtual std::unique_ptr<ReadRun> StartRangeChunk(const etcdserverpb::RangeRequest& request) = 0;
  // A transaction without writes.
  virtual std::unique_ptr<ReadRun> StartReadTxn(const etcdserverpb::TxnRequest& request) = 0;
  // Body: hash, compact_revision, hash_revision of HashKVResponse. Computed from the index and the events at
  // live revisions, never from what is physically there: equal on all members.
  virtual std::unique_ptr<ReadRun> StartHashKv(Revision at) = 0;

  // One record of the server's own tables (Space::kSystem); nullopt: there is none. May read the disk. An
  // error: there is one, and it cannot be read.
  virtual absl::StatusOr<std::optional<TableValue>> FindSystem(std::string_view key) = 0;

  // Runs `read` on the visible revision, within this call. UNAVAILABLE: a value was not in memory, so what
  // `read` has seen is wrong. A worker then loads the value, and `wake` is called on the core loop unless the
  // store is gone. With an empty `wake`, the call reads the disk itself. DATA_LOSS: a value cannot be read.
  virtual absl::Status ReadTables(absl::FunctionRef<void(TableReader&)> read, std::function<void()> wake) = 0;

  // Visits what these scopes hold, in their order and in order of keys, as of the revision visible now, which
  // is the result's. Keys that are gone are visited too, where they are still known: until the revision in
  // which they went is compacted (then `version` is 0, `bytes` nullptr and `mod_revision` that one). False
  // from `visit` ends the run. Resume calls `visit`, and the result has no body.
  using ScanVisitor = std::function<bool(Space space, std::string_view key, const TableValue& value)>;
  virtual std::unique_ptr<ReadRun> StartScan(std::vector<ScanScope> scopes, ScanVisitor visit) = 0;

  // Called, in the middle of it, when FindSystem, KeyValueAt or the answer to a command meets what cannot be
  // read. Runs say so in their results.
  virtual void SetOnDamage(std::function<void()> callback) = 0;

  // Calls `visit` for the events (of all spaces) of revisions in [from, to] in order, until it answers false
  // or about `budget` has passed. Returns the next revision to go on from (to + 1 when all were seen).
  // OUT_OF_RANGE when `from` is below the compact revision. UNAVAILABLE: not in memory; loading has been
  // started and `wake` will be called on the core loop.
  virtual absl::StatusOr<Revision> ScanEvents(Revision from, Revision to, absl::Duration budget,
                                              std::function<bool(RevisionEvents&&)> visit,
                                              std::function<void()> wake) = 0;

  // The serialized mvccpb.KeyValue put by the change at `position` (for prev_kv), or nullptr when it has been
  // compacted away, was a deletion or is of another space, or cannot be read. Served from memory when hot;
  // may read the disk otherwise.
  virtual std::shared_ptr<const std::string> KeyValueAt(Space space, EventPosition position) = 0;
  // The same for one of very many values, which must not fill the caches.
  virtual std::shared_ptr<const std::string> UncachedKeyValueAt(Space space, EventPosition position) {
    return KeyValueAt(space, position);
  }

  // Reads events as they stand in the engine, from `from` on, about `bytes` of them, past all caches of the
  // store, and verifies each; behind the last one all that is stored beside events, too. Off the loop; `done`
  // is called on it, unless the store has gone meanwhile.
  virtual void CheckEvents(EventPosition from, size_t bytes,
                           absl::AnyInvocable<void(CheckedEvents)> done) = 0;

  // --- Leases and members ---

  virtual std::vector<LeaseInfo> Leases() const = 0;     // of clients, in order of id
  virtual std::vector<LeaseInfo> AllLeases() const = 0;  // … and the store's own: whose time is to be counted
  virtual size_t lease_count() const = 0;                // of clients
  virtual bool FindLease(LeaseId id, LeaseInfo* info) const = 0;       // of any
  virtual std::vector<std::string> KeysOfLease(LeaseId id) const = 0;  // of etcd's space, sorted
  // A rough estimate of the time that the core loop needs for the lease's expiry. It reads only the index.
  virtual absl::Duration EstimateExpiry(LeaseId id) const = 0;
  // How long the leader lets the lease live beyond its TTL. It may read one value.
  virtual absl::Duration GraceOf(LeaseId id) = 0;
  // True if an instance's heartbeats renew the lease. It may read one value.
  virtual bool IsHeartbeatLease(LeaseId id) = 0;
  // The key of a table's own lease. Empty if it has none, or several.
  virtual std::string_view SoleKeyOfLease(LeaseId id) const = 0;
  // True if a session depends on the instance of such a lease. It reads only the index.
  virtual bool HasDependants(LeaseId id) const = 0;

  // Who is, or was, a member; by id.
  virtual std::vector<cairn::internal::MemberRecord> Members() const = 0;
  using StoreStatus::Check;
  // Whether the table of members allows the change: what applying it now would answer.
  virtual ClientError Check(const cairn::internal::MemberChange& change) const = 0;
  // Raft's, as of applied_index().
  virtual const raft::Configuration& configuration() const = 0;
  // The founder's, from the first entry; 0 before it.
  virtual uint64_t cluster_id() const = 0;
  // What the alarms that stand would answer to the command: kOk, kNoSpace or kCorrupt. NOSPACE of any member
  // stops what takes space: puts, transactions with puts in either branch, grants of leases. `table` is the
  // parsed command if it belongs to a table.
  virtual ClientError CheckAlarms(const cairn::internal::Command& command,
                                  const TableCommand* table) const = 0;

  // Estimates what the command would add to each quota. It counts both branches of a transaction.
  virtual QuotaCharges ChargesOf(const cairn::internal::Command& command,
                                 const TableCommand* table) const = 0;

  // Returns a quota in which the command writes, and whose history has reached one of these sizes, or null.
  // History counts only for the innermost quota.
  virtual const QuotaUse* QuotaWithHistory(const cairn::internal::Command& command, const TableCommand* table,
                                           HistorySize least) const = 0;

  // Users, roles and session tokens. The table is ahead of applied_index() between Apply and Commit.
  virtual const AuthTable& auth() const = 0;

  // --- Background ---

  // Removal of compacted history, checkpoints, flushes: does a slice of about `budget`.
  // `wake` is called on the core loop when there is work again.
  virtual BackgroundWork DoBackgroundWork(absl::Duration budget) = 0;
  // Has flushed_index() come to applied_index() soon; it does by itself when much has been written.
  virtual void Flush() = 0;
  // Starts to return the disk space of compacted history, however little it is. True until that is done.
  virtual bool FreeSpace() = 0;
  virtual void SetOnBackgroundWork(std::function<void()> wake) = 0;
  // Called on the core loop when physically_compacted_revision() moved.
  virtual void SetOnPhysicallyCompacted(std::function<void()> callback) = 0;

  // Frees the index for that of the next state. From now on, the store must neither apply nor start reads of
  // keys, and no run may exist. The result owns the memory, and any thread may destroy it.
  virtual std::shared_ptr<void> DropIndex() = 0;

  // The chain over the effects of all entries up to applied_index(): equal on all members, at any batching.
  virtual uint64_t state_hash() const = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_STORE_H_
