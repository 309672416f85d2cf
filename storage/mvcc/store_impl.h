// The store behind store.h. Split by concern over several files:
//   store_impl.cc  opening, positions, background     apply.cc       entries and commands
//   cluster_changes.cc  configurations, members, alarms
//   auth_changes.cc     users, roles, session tokens
//   txn.cc         transactions, changes of keys      reads.cc       ranges and read-only transactions
//   hash_kv.cc     HashKV                             event_scan.cc  events for watchers
//   tables.cc      changes of the system space        space_scan.cc  reads of whole spaces
//   range_chunk.cc chunks of a streamed range         table_reads.cc reads of tables within one call
// Flusher, Compactor and Checkpointer do the background work.
//
// Thread safety: the core loop's thread. Callbacks of the engine and of OffloadFn come on it too.
// Invariants:    state_.committed is what the engine has taken; applied_ is ahead of it only between Apply
// and Commit.
#ifndef CAIRN_STORAGE_MVCC_STORE_IMPL_H_
#define CAIRN_STORAGE_MVCC_STORE_IMPL_H_

#include <list>
#include <memory>
#include <string>
#include <vector>

#include "storage/mvcc/answer_builder.h"
#include "storage/mvcc/checkpointer.h"
#include "storage/mvcc/lease_table.h"
#include "storage/mvcc/member_table.h"
#include "storage/mvcc/quota_sums.h"
#include "storage/mvcc/read_parts.h"
#include "storage/mvcc/store.h"
#include "storage/mvcc/tail_writer.h"
#include "storage/mvcc/value_fetcher.h"
#include "storage/mvcc/write_work.h"
#include "storage/ports/old_rules.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::storage {

struct EventChunk;

// One write transaction while it is applied: all its changes share one revision.
struct WriteTxn {
  explicit WriteTxn(int64_t begin) : begin_revision(begin) {}
  int64_t begin_revision;
  uint32_t changes = 0;
  std::vector<Event> events;
  std::shared_ptr<AppliedTail> tail;
  std::vector<ChangeNote> notes;
  OperationCounts operations;
  uint64_t checks = 0;  // reads of a Txn before its first operation
  // What its own reads see, and what its answers carry.
  int64_t revision() const { return begin_revision + (changes > 0 ? 1 : 0); }
};

// Thrown where a command needs a value that cannot be read, for Apply to catch: between the two are the rules
// of the tables, which know nothing of disks.
struct UnreadableValue {
  absl::Status why;
};

class StoreImpl : public Store {
 public:
  StoreImpl(const StoreOptions& options, StateEngine* engine, BlobStore* checkpoints, OffloadFn offload);
  ~StoreImpl() override;
  absl::Status Load();

  void Apply(std::span<const raft::Entry> entries, Outcome* outcome) override;
  void SetIsAwaited(std::function<bool(uint64_t request_id)> is_awaited) override {
    is_awaited_ = std::move(is_awaited);
  }
  absl::Status Commit() override;

  raft::LogIndex applied_index() const override { return raft::LogIndex(state_.committed.applied_index); }
  raft::Term applied_term() const override { return raft::Term(state_.committed.applied_term); }
  raft::LogIndex flushed_index() const override { return raft::LogIndex(flusher_.flushed_index()); }
  Revision revision() const override { return Revision(state_.committed.revision); }
  Revision compact_revision() const override {
    return Revision(std::max<int64_t>(state_.committed.compact_revision, 0));
  }
  Revision physically_compacted_revision() const override { return Revision(compactor_.physical()); }

  std::unique_ptr<ReadRun> StartRange(const etcdserverpb::RangeRequest& request) override;
  std::unique_ptr<ReadRun> StartRangeChunk(const etcdserverpb::RangeRequest& request) override;
  std::unique_ptr<ReadRun> StartReadTxn(const etcdserverpb::TxnRequest& request) override;
  std::unique_ptr<ReadRun> StartHashKv(Revision at) override;
  absl::StatusOr<std::optional<TableValue>> FindSystem(std::string_view key) override;
  absl::Status ReadTables(absl::FunctionRef<void(TableReader&)> read, std::function<void()> wake) override;
  std::unique_ptr<ReadRun> StartScan(std::vector<ScanScope> scopes, ScanVisitor visit) override;

  ClientError Check(const etcdserverpb::RangeRequest& request) const override { return CheckRange(request); }
  ClientError Check(const etcdserverpb::PutRequest& request) const override { return CheckPut(request); }
  ClientError Check(const etcdserverpb::DeleteRangeRequest& request) const override {
    return CheckDeleteRange(request);
  }
  ClientError Check(const etcdserverpb::TxnRequest& request) const override {
    return CheckTxn(request, state_.options.max_txn_ops);
  }

  void SetOnDamage(std::function<void()> callback) override { on_damage_ = std::move(callback); }
  absl::StatusOr<Revision> ScanEvents(Revision from, Revision to, absl::Duration budget,
                                      std::function<bool(RevisionEvents&&)> visit,
                                      std::function<void()> wake) override;
  std::shared_ptr<const std::string> KeyValueAt(Space space, EventPosition position) override {
    return ReadKeyValue(space, position, ReadTier::kAll);
  }
  std::shared_ptr<const std::string> UncachedKeyValueAt(Space space, EventPosition position) override {
    return ReadKeyValue(space, position, ReadTier::kOnce);
  }
  void CheckEvents(EventPosition from, size_t bytes, absl::AnyInvocable<void(CheckedEvents)> done) override;

  std::vector<LeaseInfo> Leases() const override;
  std::vector<LeaseInfo> AllLeases() const override;
  size_t lease_count() const override { return leases_.client_leases(); }
  bool FindLease(LeaseId id, LeaseInfo* info) const override;
  absl::Duration EstimateExpiry(LeaseId id) const override;
  absl::Duration GraceOf(LeaseId id) override;
  bool IsHeartbeatLease(LeaseId id) override;
  std::string_view SoleKeyOfLease(LeaseId id) const override;
  bool HasDependants(LeaseId id) const override;
  uint64_t KeysInRanges(const cairn::internal::Command& command) const override {
    return CountKeysInRanges(command, index_);
  }
  WriteWork WorkOf(const cairn::internal::Command& command) const override {
    return EstimateWork(command, index_);
  }
  std::vector<std::string> KeysOfLease(LeaseId id) const override {
    return leases_.SortedKeys(id.value(), Space::kEtcd);
  }
  std::vector<cairn::internal::MemberRecord> Members() const override;
  ClientError Check(const cairn::internal::MemberChange& change) const override;
  const raft::Configuration& configuration() const override { return configuration_; }
  uint64_t cluster_id() const override { return state_.cluster.cluster_id; }
  Level level() const override { return state_.cluster.level; }
  std::vector<etcdserverpb::AlarmMember> Alarms() const override;
  ClientError CheckAlarms(const cairn::internal::Command& command, const TableCommand* table) const override;
  bool corrupt() const override;
  const AuthTable& auth() const override { return state_.cluster.auth; }
  bool AllKeysOfLease(int64_t lease, absl::FunctionRef<bool(std::string_view key)> test) const override;
  bool AllKeysOfSession(std::string_view session,
                        absl::FunctionRef<bool(std::string_view key)> test) const override;
  std::string_view CreatorOfSession(std::string_view session) const override;
  bool knows_grants() const override { return !old_rules::LacksGrants(level()); }
  bool knows_secrets() const override { return !old_rules::LacksBackupRight(level()); }

  BackgroundWork DoBackgroundWork(absl::Duration budget) override;
  void Flush() override { flusher_.Start(); }
  void SetOnBackgroundWork(std::function<void()> wake) override;
  void SetOnPhysicallyCompacted(std::function<void()> callback) override {
    compactor_.SetOnCompacted(std::move(callback));
  }

  uint64_t state_hash() const override { return state_.committed.state_hash; }
  uint64_t key_count() const override { return index_.live_keys(); }
  uint64_t system_key_count() const override { return state_.keys.of(Space::kSystem).live_keys(); }
  bool FreeSpace() override { return compactor_.FreeSpace(); }
  uint64_t disk_bytes() const override { return state_.engine.disk_bytes(); }
  uint64_t live_bytes() const override { return state_.keys.live_bytes(); }

  std::vector<QuotaUse> Quotas() const override { return quotas_.All(); }
  StoreSizes sizes() const override;
  const HistoryByUser& history_by_user() const override { return history_by_user_; }
  QuotaCharges ChargesOf(const cairn::internal::Command& command, const TableCommand* table) const override {
    return quotas_.ChargesOf(command, table);
  }
  const QuotaUse* QuotaWithHistory(const cairn::internal::Command& command, const TableCommand* table,
                                   HistorySize least) const override {
    return quotas_.WithHistory(command, table, least);
  }
  std::shared_ptr<void> DropIndex() override;

  // For reads under way.
  ReadSource Source() { return {&index_, &values_, applied_.revision}; }
  Compactor& compactor() { return compactor_; }
  int64_t raw_compact_revision() const { return state_.committed.compact_revision; }  // -1 = never compacted

 private:
  absl::StatusOr<std::optional<TableValue>> FindSystemIn(ReadTier tier, std::string_view key);

  class Tables;
  class VisibleTables;
  class AuthRows;

  // --- apply.cc
  void ApplyEntry(const raft::Entry& entry, Outcome* outcome);
  void ApplyCommand(uint64_t term, const cairn::internal::Command& command, Outcome* outcome);
  ClientError RunCommand(uint64_t term, const cairn::internal::Command& command, std::string* body,
                         WriteTxn* txn, CommandResult* answer, Outcome* outcome);
  ClientError ApplyPut(const etcdserverpb::PutRequest& request, std::string* body, WriteTxn* txn);
  ClientError ApplyCompact(const etcdserverpb::CompactionRequest& request, Outcome* outcome);
  ClientError ApplyLeaseGrant(const cairn::internal::LeaseGrant& request, std::string* body,
                              Outcome* outcome);
  void GrantLease(int64_t id, int64_t ttl_s, Outcome* outcome);
  void ForgetLease(int64_t id, Outcome* outcome);
  void RemoveLease(int64_t id, bool has_expired, Outcome* outcome);
  void ApplyLeaseExpire(uint64_t term, const cairn::internal::LeaseExpire& request, Outcome* outcome);
  void ApplyLeaseCheckpoint(uint64_t term, const cairn::internal::LeaseCheckpoint& request, Outcome* outcome);
  void HashEffect(std::string_view bytes);
  void EndTxn(WriteTxn* txn, Outcome* outcome);

  // --- tables.cc
  ClientError ApplyToTable(const TableCommand& command, std::string_view user, std::string* body,
                           WriteTxn* txn, Outcome* outcome);
  // What Consul knows of a key of etcd's space goes with the key.
  void ForgetMark(std::string_view key, WriteTxn* txn);
  // What was attached to a lease that has ended.
  void ExpireRecords(std::span<const KeyRecord* const> records, WriteTxn* txn, Outcome* outcome);

  // --- event_scan.cc
  std::shared_ptr<const std::string> ReadKeyValue(Space space, EventPosition position, ReadTier tier);

  // --- auth_changes.cc
  ClientError ApplyAuth(const cairn::internal::AuthCommand& command, std::string* body, Outcome* outcome);
  void ExpireToken(int64_t lease, Outcome* outcome);

  // --- cluster_changes.cc
  void ApplyConfChange(const raft::Entry& entry, Outcome* outcome);
  void RaiseLevel(Level level);
  ClientError ApplyMemberChange(const cairn::internal::MemberChange& change, Outcome* outcome);
  void ApplyMemberSeen(const cairn::internal::MemberSeen& seen, Outcome* outcome);
  ClientError ApplyMemberAttributes(const cairn::internal::MemberAttributes& attributes, Outcome* outcome);
  ClientError ApplyAlarmChange(const cairn::internal::AlarmChange& change, std::string* body,
                               Outcome* outcome);
  void ClearAlarms(uint64_t member, etcdserverpb::AlarmType type, std::string* body, Outcome* outcome);
  void StoreMembers(Outcome* outcome);
  void PutMeta(std::string_view key, std::string_view value);
  void DeleteMeta(std::string_view key);

  // --- txn.cc. `body` nullptr: nobody waits for the answer.
  ClientError ApplyTxn(const etcdserverpb::TxnRequest& request, std::string* body, WriteTxn* txn);
  uint64_t Compared(const etcdserverpb::TxnRequest& request) const;
  bool ComparesHold(const etcdserverpb::TxnRequest& request, WriteTxn* txn);
  void ChoosePath(const etcdserverpb::TxnRequest& request, std::vector<bool>* path, WriteTxn* txn);
  void RunTxn(const etcdserverpb::TxnRequest& request, const std::vector<bool>& path, size_t* at,
              bool outermost, std::string* body, WriteTxn* txn);
  void RunRange(const etcdserverpb::RangeRequest& request, std::string* body, WriteTxn* txn);
  void RunPut(const etcdserverpb::PutRequest& request, std::string* body, WriteTxn* txn);
  void RunDeleteRange(const etcdserverpb::DeleteRangeRequest& request, std::string* body, WriteTxn* txn);
  void PutKey(Space space, std::string_view key, std::string_view value, int64_t lease, WriteTxn* txn);
  void DeleteKey(const KeyRecord* record, WriteTxn* txn);
  void CountTowardTail(const KeyRecord& record, const KeyVersion& version, WriteTxn* txn);
  void AddChange(const KeyRecord& record, const KeyVersion& version, std::string_view value, WriteTxn* txn);
  void FetchNow(std::span<Item> items);

  // --- store_impl.cc
  absl::Status LoadLeases();
  void UpdateQuotas(WorkBudget budget);
  bool CheckpointDue() const { return batch_entries_ == 0 && checkpointer_.Due(); }
  void ReportDamage() {
    if (on_damage_) on_damage_();
  }

  StoreState state_;
  KeyIndex& index_ = state_.keys.of(Space::kEtcd);  // what requests of etcd's API see: nothing else
  bool has_index_ = true;
  LeaseTable leases_;
  QuotaSums quotas_{state_.cluster.auth, state_.keys};
  HistoryByUser history_by_user_;
  ValueFetcher values_;
  raft::Configuration configuration_;  // as committed; the cluster's table is ahead of it until Commit

  StateRecord applied_;
  EventPosition newest_event_;                                    // as in FamilyRecord
  std::unique_ptr<StateBatch> batch_ = state_.engine.NewBatch();  // of Apply, until Commit
  uint64_t batch_entries_ = 0;
  size_t deletion_bytes_ = 0;  // of the batch
  bool batch_sealed_ = false;  // the state record is in it
  std::string record_buffer_;  // reused
  AnswerBuilder answer_{values_, state_.options.max_answer_bytes};

  Flusher flusher_{state_};
  TailWriter tail_writer_{state_, flusher_};
  Compactor compactor_{state_, flusher_};
  Checkpointer checkpointer_;
  std::vector<std::shared_ptr<EventChunk>> chunks_;  // of the event log, most recently asked for last

  std::list<std::shared_ptr<ValueFetcher::ColdRead>> table_loads_;  // that ReadTables has started

  std::function<bool(uint64_t request_id)> is_awaited_;
  std::function<void()> on_damage_;
  Lifetime lifetime_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_MVCC_STORE_IMPL_H_
