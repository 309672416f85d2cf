// A store that knows only what the watch hub asks for: events by revision, values before, the compact
// revision.
//
// Thread safety: none.
#ifndef CAIRN_TESTS_UNIT_SERVER_CORE_WATCH_FAKE_STORE_H_
#define CAIRN_TESTS_UNIT_SERVER_CORE_WATCH_FAKE_STORE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "proto/etcd/kv.pb.h"
#include "server/loop/ports.h"
#include "storage/mvcc/store.h"

namespace cairn::server {

struct FakeTail final : storage::EventTail {
  absl::Status Visit(storage::Space, absl::FunctionRef<void(const storage::Event&)> visit) const override {
    for (const storage::Event& event : events) visit(event);
    return absl::OkStatus();
  }

  std::vector<storage::Event> events;
};

class FakeStore : public storage::Store {
 public:
  explicit FakeStore(Loop* loop) : loop_(loop) {}

  // --- Writing, for tests: one revision each ---
  struct Change {
    std::string key;
    bool is_delete = false;
    std::string value = {};
  };

  storage::RevisionEvents Write(const std::vector<Change>& changes) {
    ++revision_;
    storage::RevisionEvents made{.revision = revision_, .events = {}};
    for (const Change& change : changes) {
      Life& life = lives_[change.key];
      mvccpb::Event message;
      mvccpb::KeyValue& kv = *message.mutable_kv();
      kv.set_key(change.key);
      kv.set_mod_revision(revision_.value());
      const storage::EventPosition position{revision_, static_cast<int64_t>(made.events.size())};
      storage::Event event{
          .is_delete = change.is_delete, .wire = nullptr, .key = {}, .previous = life.position};
      if (change.is_delete) {
        message.set_type(mvccpb::Event::DELETE);
        life = {};
      } else {
        if (life.version == 0) life.created = revision_;
        kv.set_create_revision(life.created.value());
        kv.set_version(++life.version);
        kv.set_value(change.value);
        life.position = position;
        values_[position] = std::make_shared<const std::string>(kv.SerializeAsString());
      }
      event.wire = std::make_shared<const std::string>(message.SerializeAsString());
      event.key = KeyIn(*event.wire, change.key);
      made.events.push_back(std::move(event));
    }
    history_[revision_] = made;
    return made;
  }
  storage::RevisionEvents Put(std::string key, std::string value) {
    return Write({{.key = std::move(key), .is_delete = false, .value = std::move(value)}});
  }
  storage::RevisionEvents Delete(std::string key) {
    return Write({{.key = std::move(key), .is_delete = true}});
  }

  // Only the first change stays outside the tail.
  storage::RevisionEvents WriteWithTail(const std::vector<Change>& changes) {
    storage::RevisionEvents made = Write(changes);
    const auto tail = std::make_shared<FakeTail>();
    tail->events.assign(made.events.begin() + 1, made.events.end());
    tail->Note(storage::Space::kEtcd);
    made.events.resize(1);
    made.tail = tail;
    return history_[revision_] = made;
  }

  void Compact(storage::Revision at) {
    compact_revision_ = at;
    history_.erase(history_.begin(), history_.lower_bound(at));
  }

  // As a restore does: what is written next has a revision behind this one, and none is between.
  void GoOnFrom(storage::Revision revision) { revision_ = revision; }

  bool Has(const std::string& key) const {
    const auto found = lives_.find(key);
    return found != lives_.end() && found->second.version > 0;
  }

  // The next `count` scans find nothing in memory.
  void MakeScansCold(int count) { cold_scans_ = count; }
  // All scans fail like this while it is not OK.
  void FailScans(absl::Status status) { scan_failure_ = std::move(status); }

  std::function<void()> on_value_read;

  int scans() const { return scans_; }
  int values_read() const { return values_read_; }

  // --- Store ---
  storage::Revision revision() const override { return revision_; }
  storage::Revision compact_revision() const override { return compact_revision_; }

  absl::StatusOr<storage::Revision> ScanEvents(storage::Revision from, storage::Revision to, absl::Duration,
                                               std::function<bool(storage::RevisionEvents&&)> visit,
                                               std::function<void()> wake) override {
    ++scans_;
    if (!scan_failure_.ok()) return scan_failure_;
    if (from < compact_revision_) return absl::OutOfRangeError("compacted");
    if (cold_scans_ > 0) {
      --cold_scans_;
      loop_->Post(std::move(wake));
      return absl::UnavailableError("cold");
    }
    for (auto at = history_.lower_bound(from); at != history_.end() && at->first <= to; ++at) {
      storage::RevisionEvents copy = at->second;
      if (!visit(std::move(copy))) return at->first + 1;
    }
    return to + 1;
  }

  std::shared_ptr<const std::string> KeyValueAt(storage::Space /*space*/,
                                                storage::EventPosition position) override {
    ++values_read_;
    if (on_value_read) on_value_read();
    const auto found = values_.find(position);
    return found == values_.end() ? nullptr : found->second;
  }

  // The hub asks for nothing of the rest.
  void Apply(std::span<const raft::Entry>, storage::Outcome*) override {}
  void SetIsAwaited(std::function<bool(uint64_t)>) override {}
  absl::Status Commit() override { return absl::OkStatus(); }
  raft::LogIndex applied_index() const override { return {}; }
  raft::Term applied_term() const override { return {}; }
  raft::LogIndex flushed_index() const override { return {}; }
  storage::Revision physically_compacted_revision() const override { return compact_revision_; }
  std::unique_ptr<storage::ReadRun> StartRange(const etcdserverpb::RangeRequest&) override { return nullptr; }
  std::unique_ptr<storage::ReadRun> StartRangeChunk(const etcdserverpb::RangeRequest&) override {
    return nullptr;
  }
  std::unique_ptr<storage::ReadRun> StartReadTxn(const etcdserverpb::TxnRequest&) override { return nullptr; }
  std::unique_ptr<storage::ReadRun> StartHashKv(storage::Revision) override { return nullptr; }
  ClientError Check(const etcdserverpb::RangeRequest&) const override { return ClientError::kOk; }
  ClientError Check(const etcdserverpb::PutRequest&) const override { return ClientError::kOk; }
  ClientError Check(const etcdserverpb::DeleteRangeRequest&) const override { return ClientError::kOk; }
  ClientError Check(const etcdserverpb::TxnRequest&) const override { return ClientError::kOk; }
  absl::StatusOr<std::optional<storage::TableValue>> FindSystem(std::string_view) override {
    return std::nullopt;
  }
  absl::Status ReadTables(absl::FunctionRef<void(storage::TableReader&)>, std::function<void()>) override {
    return absl::UnimplementedError("the fake store has no tables");
  }
  void SetOnDamage(std::function<void()>) override {}
  std::unique_ptr<storage::ReadRun> StartScan(std::vector<storage::ScanScope>, ScanVisitor) override {
    return nullptr;
  }
  std::vector<storage::LeaseInfo> Leases() const override { return {}; }
  std::vector<storage::LeaseInfo> AllLeases() const override { return {}; }
  size_t lease_count() const override { return 0; }
  absl::Duration EstimateExpiry(storage::LeaseId) const override { return {}; }
  std::string_view SoleKeyOfLease(storage::LeaseId) const override { return {}; }
  bool IsHeartbeatLease(storage::LeaseId) override { return false; }
  bool HasDependants(storage::LeaseId) const override { return false; }
  absl::Duration GraceOf(storage::LeaseId) override { return {}; }
  std::vector<storage::QuotaUse> Quotas() const override { return {}; }
  storage::QuotaCharges ChargesOf(const internal::Command&, const storage::TableCommand*) const override {
    return {};
  }
  const storage::QuotaUse* QuotaWithHistory(const internal::Command&, const storage::TableCommand*,
                                            storage::HistorySize) const override {
    return nullptr;
  }
  std::shared_ptr<void> DropIndex() override { return nullptr; }
  uint64_t KeysInRanges(const internal::Command&) const override { return 0; }
  bool FindLease(storage::LeaseId, storage::LeaseInfo*) const override { return false; }
  std::vector<std::string> KeysOfLease(storage::LeaseId) const override { return {}; }
  bool AllKeysOfLease(int64_t, absl::FunctionRef<bool(std::string_view)>) const override { return true; }
  bool AllKeysOfSession(std::string_view, absl::FunctionRef<bool(std::string_view)>) const override {
    return true;
  }
  std::string_view CreatorOfSession(std::string_view /*session*/) const override { return {}; }
  bool knows_grants() const override { return true; }
  bool knows_secrets() const override { return true; }
  const storage::AuthTable& auth() const override {
    static const storage::AuthTable kEmpty;
    return kEmpty;
  }
  void CheckEvents(storage::EventPosition from, size_t,
                   absl::AnyInvocable<void(storage::CheckedEvents)> done) override {
    loop_->Post([from, done = std::move(done)]() mutable {
      storage::CheckedEvents found;
      found.next = from;
      found.end = true;
      done(std::move(found));
    });
  }
  std::vector<cairn::internal::MemberRecord> Members() const override { return {}; }
  ClientError Check(const cairn::internal::MemberChange&) const override { return ClientError::kOk; }
  const raft::Configuration& configuration() const override { return configuration_; }
  storage::Level level() const override { return storage::kNewestLevel; }
  uint64_t cluster_id() const override { return 0; }
  std::vector<etcdserverpb::AlarmMember> Alarms() const override { return {}; }
  ClientError CheckAlarms(const cairn::internal::Command&, const storage::TableCommand*) const override {
    return ClientError::kOk;
  }
  bool corrupt() const override { return false; }
  storage::BackgroundWork DoBackgroundWork(absl::Duration) override { return storage::BackgroundWork::kNone; }
  void Flush() override {}
  void SetOnBackgroundWork(std::function<void()>) override {}
  void SetOnPhysicallyCompacted(std::function<void()>) override {}
  uint64_t state_hash() const override { return 0; }
  uint64_t key_count() const override { return 0; }
  uint64_t system_key_count() const override { return 0; }
  uint64_t disk_bytes() const override { return 0; }
  bool FreeSpace() override { return false; }
  uint64_t live_bytes() const override { return 0; }
  storage::StoreSizes sizes() const override { return {}; }
  const storage::HistoryByUser& history_by_user() const override {
    static const storage::HistoryByUser none;
    return none;
  }
  storage::WriteWork WorkOf(const internal::Command&) const override { return {}; }

 private:
  struct Life {
    storage::EventPosition position;  // of the value now; main 0 = none
    storage::Revision created;
    int64_t version = 0;
  };

  static std::string_view KeyIn(std::string_view wire, std::string_view key) {
    return wire.substr(wire.find(key), key.size());
  }

  Loop* const loop_;
  const raft::Configuration configuration_;
  storage::Revision revision_{1};
  storage::Revision compact_revision_;
  std::map<std::string, Life> lives_;
  std::map<storage::Revision, storage::RevisionEvents> history_;
  std::map<storage::EventPosition, std::shared_ptr<const std::string>> values_;
  int cold_scans_ = 0;
  absl::Status scan_failure_;
  int scans_ = 0;
  int values_read_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_CORE_WATCH_FAKE_STORE_H_
