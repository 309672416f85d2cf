// A member whose state comes to differ: its store applies another value than the log has, from where the test
// says on, and then computes its hash chain as if nothing were wrong, as bad memory or a bug would have it.
// The state that another member gives it takes the place of that, as in production.
//
// Thread safety: one thread.
#ifndef CAIRN_TESTS_SIMULATION_DIFFERING_STORE_H_
#define CAIRN_TESTS_SIMULATION_DIFFERING_STORE_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "common/check.h"
#include "storage/mvcc/state_keeper.h"
#include "storage/mvcc/store.h"

namespace cairn::sim {

// What one member does wrong. Outlives the member's process: the same entry is applied wrongly again after a
// crash.
class Wrongs {
 public:
  // The next put that is applied for the first time gets this value.
  void ChangeNextPut(std::string value) { next_ = std::move(value); }
  // Where that has happened, the last time.
  std::optional<raft::LogIndex> happened_at() const {
    if (next_.has_value() || done_.empty()) return std::nullopt;
    return done_.rbegin()->first;
  }

  // From now on everything is applied as it is, also what was changed before.
  void Stop() {
    next_.reset();
    done_.clear();
  }

  void Change(raft::Entry* entry) {
    if (entry->type != raft::EntryType::kCommand || entry->data == nullptr) return;
    const bool again = done_.contains(entry->index);
    if (!again && (!next_.has_value() || entry->index <= seen_)) return;
    seen_ = std::max(seen_, entry->index);
    internal::CommandBatch batch;
    CAIRN_CHECK(batch.ParseFromString(*entry->data)) << "entry " << entry->index << " does not parse";
    for (internal::Command& command : *batch.mutable_commands()) {
      if (!command.has_put()) continue;
      if (!again) done_[entry->index] = *std::exchange(next_, std::nullopt);
      command.mutable_put()->set_value(done_.at(entry->index));
      entry->data = std::make_shared<const std::string>(batch.SerializeAsString());
      return;
    }
  }

 private:
  std::optional<std::string> next_;
  std::map<raft::LogIndex, std::string> done_;
  raft::LogIndex seen_;
};

// Everything but Apply is the real store's.
class DifferingStore final : public storage::Store {
 public:
  DifferingStore(storage::Store& real, Wrongs& wrongs) : real_(real), wrongs_(wrongs) {}

  void Apply(std::span<const raft::Entry> entries, storage::Outcome* outcome) override {
    std::vector<raft::Entry> changed(entries.begin(), entries.end());
    for (raft::Entry& entry : changed) wrongs_.Change(&entry);
    real_.Apply(changed, outcome);
  }

  void SetIsAwaited(std::function<bool(uint64_t request_id)> is_awaited) override {
    real_.SetIsAwaited(std::move(is_awaited));
  }
  absl::Status Commit() override { return real_.Commit(); }
  raft::LogIndex applied_index() const override { return real_.applied_index(); }
  raft::Term applied_term() const override { return real_.applied_term(); }
  raft::LogIndex flushed_index() const override { return real_.flushed_index(); }
  storage::Revision revision() const override { return real_.revision(); }
  storage::Revision compact_revision() const override { return real_.compact_revision(); }
  storage::Revision physically_compacted_revision() const override {
    return real_.physically_compacted_revision();
  }
  std::unique_ptr<storage::ReadRun> StartRange(const etcdserverpb::RangeRequest& request) override {
    return real_.StartRange(request);
  }
  std::unique_ptr<storage::ReadRun> StartRangeChunk(const etcdserverpb::RangeRequest& request) override {
    return real_.StartRangeChunk(request);
  }
  std::unique_ptr<storage::ReadRun> StartReadTxn(const etcdserverpb::TxnRequest& request) override {
    return real_.StartReadTxn(request);
  }
  std::unique_ptr<storage::ReadRun> StartHashKv(storage::Revision at) override {
    return real_.StartHashKv(at);
  }
  ClientError Check(const etcdserverpb::RangeRequest& request) const override { return real_.Check(request); }
  ClientError Check(const etcdserverpb::PutRequest& request) const override { return real_.Check(request); }
  ClientError Check(const etcdserverpb::DeleteRangeRequest& request) const override {
    return real_.Check(request);
  }
  ClientError Check(const etcdserverpb::TxnRequest& request) const override { return real_.Check(request); }
  ClientError Check(const internal::MemberChange& change) const override { return real_.Check(change); }
  absl::StatusOr<std::optional<storage::TableValue>> FindSystem(std::string_view key) override {
    return real_.FindSystem(key);
  }
  absl::Status ReadTables(absl::FunctionRef<void(storage::TableReader&)> read,
                          std::function<void()> wake) override {
    return real_.ReadTables(read, std::move(wake));
  }
  void SetOnDamage(std::function<void()> callback) override { real_.SetOnDamage(std::move(callback)); }
  std::unique_ptr<storage::ReadRun> StartScan(std::vector<storage::ScanScope> scopes,
                                              ScanVisitor visit) override {
    return real_.StartScan(std::move(scopes), std::move(visit));
  }
  absl::StatusOr<storage::Revision> ScanEvents(storage::Revision from, storage::Revision to,
                                               absl::Duration budget,
                                               std::function<bool(storage::RevisionEvents&&)> visit,
                                               std::function<void()> wake) override {
    return real_.ScanEvents(from, to, budget, std::move(visit), std::move(wake));
  }
  std::shared_ptr<const std::string> KeyValueAt(storage::Space space,
                                                storage::EventPosition position) override {
    return real_.KeyValueAt(space, position);
  }
  void CheckEvents(storage::EventPosition from, size_t bytes,
                   absl::AnyInvocable<void(storage::CheckedEvents)> done) override {
    real_.CheckEvents(from, bytes, std::move(done));
  }
  std::vector<storage::LeaseInfo> Leases() const override { return real_.Leases(); }
  std::vector<storage::LeaseInfo> AllLeases() const override { return real_.AllLeases(); }
  size_t lease_count() const override { return real_.lease_count(); }
  std::vector<storage::QuotaUse> Quotas() const override { return real_.Quotas(); }
  storage::QuotaCharges ChargesOf(const internal::Command& command,
                                  const storage::TableCommand* table) const override {
    return real_.ChargesOf(command, table);
  }
  const storage::QuotaUse* QuotaWithHistory(const internal::Command& command,
                                            const storage::TableCommand* table,
                                            storage::HistorySize least) const override {
    return real_.QuotaWithHistory(command, table, least);
  }
  std::shared_ptr<void> DropIndex() override { return real_.DropIndex(); }
  uint64_t KeysInRanges(const internal::Command& command) const override {
    return real_.KeysInRanges(command);
  }
  absl::Duration EstimateExpiry(storage::LeaseId id) const override { return real_.EstimateExpiry(id); }
  std::string_view SoleKeyOfLease(storage::LeaseId id) const override { return real_.SoleKeyOfLease(id); }
  bool IsHeartbeatLease(storage::LeaseId id) override { return real_.IsHeartbeatLease(id); }
  bool HasDependants(storage::LeaseId id) const override { return real_.HasDependants(id); }
  absl::Duration GraceOf(storage::LeaseId id) override { return real_.GraceOf(id); }
  bool FindLease(storage::LeaseId id, storage::LeaseInfo* info) const override {
    return real_.FindLease(id, info);
  }
  std::vector<std::string> KeysOfLease(storage::LeaseId id) const override { return real_.KeysOfLease(id); }
  bool AllKeysOfLease(int64_t lease, absl::FunctionRef<bool(std::string_view)> test) const override {
    return real_.AllKeysOfLease(lease, test);
  }
  bool AllKeysOfSession(std::string_view session,
                        absl::FunctionRef<bool(std::string_view)> test) const override {
    return real_.AllKeysOfSession(session, test);
  }
  std::string_view CreatorOfSession(std::string_view session) const override {
    return real_.CreatorOfSession(session);
  }
  bool knows_grants() const override { return real_.knows_grants(); }
  bool knows_secrets() const override { return real_.knows_secrets(); }
  const storage::AuthTable& auth() const override { return real_.auth(); }
  std::vector<internal::MemberRecord> Members() const override { return real_.Members(); }
  const raft::Configuration& configuration() const override { return real_.configuration(); }
  storage::Level level() const override { return real_.level(); }
  uint64_t cluster_id() const override { return real_.cluster_id(); }
  std::vector<etcdserverpb::AlarmMember> Alarms() const override { return real_.Alarms(); }
  ClientError CheckAlarms(const internal::Command& command,
                          const storage::TableCommand* table) const override {
    return real_.CheckAlarms(command, table);
  }
  bool corrupt() const override { return real_.corrupt(); }
  storage::BackgroundWork DoBackgroundWork(absl::Duration budget) override {
    return real_.DoBackgroundWork(budget);
  }
  void Flush() override { real_.Flush(); }
  void SetOnBackgroundWork(std::function<void()> wake) override {
    real_.SetOnBackgroundWork(std::move(wake));
  }
  void SetOnPhysicallyCompacted(std::function<void()> callback) override {
    real_.SetOnPhysicallyCompacted(std::move(callback));
  }
  uint64_t state_hash() const override { return real_.state_hash(); }
  uint64_t key_count() const override { return real_.key_count(); }
  uint64_t system_key_count() const override { return real_.system_key_count(); }
  bool FreeSpace() override { return real_.FreeSpace(); }
  uint64_t disk_bytes() const override { return real_.disk_bytes(); }
  uint64_t live_bytes() const override { return real_.live_bytes(); }
  storage::StoreSizes sizes() const override { return real_.sizes(); }
  const storage::HistoryByUser& history_by_user() const override { return real_.history_by_user(); }
  storage::WriteWork WorkOf(const internal::Command& command) const override { return real_.WorkOf(command); }

 private:
  storage::Store& real_;
  Wrongs& wrongs_;
};

class DifferingKeeper final : public storage::StateKeeper {
 public:
  DifferingKeeper(storage::StateKeeper& real, Wrongs& wrongs) : real_(real), wrongs_(wrongs) { Wrap(); }

  storage::Store& store() override { return *stores_.back(); }
  void TakeSnapshot(Taken done) override { real_.TakeSnapshot(std::move(done)); }
  void Receive(const storage::SnapshotManifest& manifest, Began done) override {
    real_.Receive(manifest, std::move(done));
  }
  void Load(std::shared_ptr<storage::SnapshotSink> sink, Loaded done) override {
    real_.Load(std::move(sink), std::move(done));
  }
  void Switch() override {
    real_.Switch();
    Wrap();
  }
  void DropLoaded() override { real_.DropLoaded(); }
  void DropReceived() override { real_.DropReceived(); }

 private:
  void Wrap() { stores_.push_back(std::make_unique<DifferingStore>(real_.store(), wrongs_)); }

  storage::StateKeeper& real_;
  Wrongs& wrongs_;
  std::vector<std::unique_ptr<DifferingStore>> stores_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_DIFFERING_STORE_H_
