#include "tests/unit/storage/disk/crash_world.h"

#include <algorithm>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "tests/engines/memory_state_keeper.h"
#include "tests/unit/storage/disk/keeper_test_util.h"
#include "tests/unit/storage/disk/storage_test_util.h"

namespace cairn::storage {
namespace {

constexpr uint64_t kCompactEvery = 40;
constexpr int kRounds = 200;  // of background work; more are a bug

}  // namespace

raft::Entry HistoryEntry(uint64_t index) {
  if (index == 1) return FoundingEntry();
  if (index % kCompactEvery == 0) {
    internal::CommandBatch batch;
    batch.add_commands()->mutable_compact()->set_revision(static_cast<int64_t>(index / 2));
    return MakeEntry(index, 1, batch.SerializeAsString());
  }
  if (index % 7 == 0) {
    internal::CommandBatch batch;
    batch.add_commands()->mutable_delete_range()->set_key(absl::StrCat("key", index % 10));
    return MakeEntry(index, 1, batch.SerializeAsString());
  }
  return PutEntry(index, absl::StrCat("key", index % 10), std::string(60 + index % 50, 'v'));
}

const std::vector<uint64_t>& HistoryHashes() {
  static const std::vector<uint64_t>& hashes = *[] {
    ManualLoop loop;
    MemoryStateHome home;
    MemoryStateKeeperOptions options;
    options.engine.schedule = loop.post();
    options.offload = OffloadTo(&loop);
    auto keeper = MemoryStateKeeper::Open(&home, "", std::move(options)).value();
    auto* made = new std::vector<uint64_t>{keeper->store().state_hash()};
    for (uint64_t index = 1; index <= kHistoryEnd; ++index) {
      Outcome outcome;
      const raft::Entry entry = HistoryEntry(index);
      keeper->store().Apply({&entry, 1}, &outcome);
      CAIRN_CHECK(keeper->store().Commit().ok()) << "in memory";
      made->push_back(keeper->store().state_hash());
    }
    return made;
  }();
  return hashes;
}

PreparedSnapshot::PreparedSnapshot(const std::string& directory, uint64_t index) {
  ManualLoop loop;
  MemberStorageOptions options;
  options.path = directory;
  options.identity = {0xc1, raft::NodeId(9), 9};
  options.log.post = loop.post();
  options.keeper.engine.post = loop.post();
  options.keeper.offload = OffloadTo(&loop);
  options.keeper.new_snapshot_id = [index] { return index; };
  auto storage = OpenMemberStorage(std::move(options));
  CAIRN_CHECK(storage.ok()) << storage.status().ToString();
  Outcome outcome;
  std::vector<raft::Entry> entries;
  for (uint64_t i = 1; i <= index; ++i) entries.push_back(HistoryEntry(i));
  storage->keeper->store().Apply(entries, &outcome);
  CAIRN_CHECK(storage->keeper->store().Commit().ok()) << "no disk";
  auto source = TakeFrom(storage->keeper.get(), &loop).value();
  // Its files go with it: a copy stays.
  const std::string copy = directory + ".copy";
  std::filesystem::copy(directory + "/snapshots", copy, std::filesystem::copy_options::recursive);
  const std::string name = std::filesystem::directory_iterator(copy)->path().string();
  source_ = std::make_shared<FileSnapshotSource>(source->manifest(), name, rocksdb::Env::Default(), nullptr);
}

CrashWorld::CrashWorld(std::string directory, const std::map<uint64_t, PreparedSnapshot>& snapshots,
                       Promises promises)
    : directory_(std::move(directory)),
      snapshots_(snapshots),
      fs_(std::make_shared<FaultFs>()),
      env_(NewFaultEnv(fs_)),
      promises_(promises) {}

CrashWorld::~CrashWorld() { Close(); }

bool CrashWorld::Open() {
  MemberStorageOptions options;
  options.path = directory_;
  options.identity = {0xc1, raft::NodeId(1), 7};
  options.log.env = env_.get();
  options.log.post = loop_.post();
  options.log.cut_entries = 30;
  if (waits_for_room_) options.log.on_full = [](const absl::Status&) {};
  options.keeper.engine.env = env_.get();
  options.keeper.engine.post = loop_.post();
  options.keeper.engine.memtable_bytes = 1 << 20;
  options.keeper.offload = OffloadTo(&loop_);
  options.keeper.new_snapshot_id = [this] { return ++snapshot_ids_; };
  options.keeper.store.flush_work = 1 << 30;  // when the run says so
  options.keeper.store.checkpoint_min_events = checkpoint_min_events_;
  auto storage = OpenMemberStorage(std::move(options));
  open_status_ = storage.status();
  if (!storage.ok()) return false;
  storage_ = *std::move(storage);
  return true;
}

void CrashWorld::Close() {
  storage_.keeper.reset();
  storage_.log.reset();
  storage_.directory.reset();
  while (loop_.waiting() > 0) loop_.RunOne();
}

bool CrashWorld::Restart() {
  Close();
  return Open();
}

bool CrashWorld::Submit(LogWrite write, bool wait) {
  const uint64_t end = write.entries.empty() ? 0 : write.entries.back().index.value();
  const uint64_t term = write.hard_state ? write.hard_state->term.value() : 0;
  bool done = false;
  bool good = true;
  auto on_done = [this, end, term, wait, &done, &good](const absl::Status& status) {
    if (status.ok()) {
      promises_.acknowledged = std::max(promises_.acknowledged, end);
      promises_.voted = std::max(promises_.voted, term);
    }
    if (!wait) return;
    done = true;
    good = status.ok();
  };
  storage_.log->Append(std::move(write), std::move(on_done));
  if (wait) loop_.RunUntil([&] { return done; });
  return good;
}

bool CrashWorld::Append(uint64_t count) {
  LogWrite write;
  for (uint64_t i = last() + 1; count > 0; ++i, --count) write.entries.push_back(HistoryEntry(i));
  return Submit(std::move(write), true);
}

bool CrashWorld::AppendUnawaited(uint64_t count) {
  for (; count > 0; --count) {
    LogWrite write;
    write.entries.push_back(HistoryEntry(last() + 1));
    Submit(std::move(write), false);
  }
  return true;
}

bool CrashWorld::ReplaceFrom(uint64_t index) {
  // What was acknowledged in the old leader's name counts no more.
  promises_.acknowledged = std::min(promises_.acknowledged, index - 1);
  promises_.replaced = true;
  LogWrite write;
  for (uint64_t i = index; i < index + 3; ++i) write.entries.push_back(MakeEntry(i, 1, "not of the history"));
  if (!Submit(std::move(write), true)) return false;
  promises_.acknowledged = std::min(promises_.acknowledged, index - 1);
  LogWrite again;
  for (uint64_t i = index; i < index + 5; ++i) again.entries.push_back(HistoryEntry(i));
  if (!Submit(std::move(again), true)) return false;
  promises_.replaced = false;
  return true;
}

bool CrashWorld::Vote(uint64_t term) {
  LogWrite write;
  write.hard_state =
      raft::HardState{raft::Term(term), raft::NodeId(1), storage_.keeper->store().applied_index()};
  return Submit(std::move(write), true);
}

bool CrashWorld::Apply(uint64_t to) {
  Store& store = storage_.keeper->store();
  std::vector<raft::Entry> entries;
  for (uint64_t i = store.applied_index().value() + 1; i <= to; ++i) entries.push_back(HistoryEntry(i));
  if (entries.empty()) return true;
  Outcome outcome;
  store.Apply(entries, &outcome);
  return store.Commit().ok();
}

bool CrashWorld::Flush() {
  const uint64_t applied = storage_.keeper->store().applied_index().value();
  // A snapshot flushes first, which is the only way to ask for it from here.
  const auto taken = TakeFrom(storage_.keeper.get(), &loop_);
  if (!taken.ok()) return false;
  promises_.flushed = std::max(promises_.flushed, applied);
  return true;
}

bool CrashWorld::Cut(uint64_t last) {
  CAIRN_CHECK(last <= promises_.flushed) << "the node never cuts what the state may need again";
  promises_.cut = std::max(promises_.cut, last);
  storage_.log->Cut(raft::LogIndex(last));
  return Append(1);  // behind it, so that it is done
}

bool CrashWorld::RemoveHistory() {
  Store& store = storage_.keeper->store();
  for (int round = 0; round < kRounds; ++round) {
    const BackgroundWork left = store.DoBackgroundWork(absl::Milliseconds(5));
    while (loop_.waiting() > 0) loop_.RunOne();
    if (left == BackgroundWork::kRefused) return false;
    if (left == BackgroundWork::kNone && store.physically_compacted_revision() == store.compact_revision())
      break;
    if (left == BackgroundWork::kNone && !Flush()) return false;
  }
  return Flush();
}

bool CrashWorld::TakeSnapshot() { return Flush(); }

bool CrashWorld::WriteCheckpoint() {
  checkpoint_min_events_ = 1;
  if (!Restart() || !Append(30) || !Apply(last()) || !RemoveHistory()) return false;
  checkpoint_min_events_ = 1 << 30;
  return Restart();
}

bool CrashWorld::Receive(uint64_t snapshot, std::shared_ptr<SnapshotSink>* sink) {
  auto received = ReceiveIn(storage_.keeper.get(), snapshots_.at(snapshot).source()->manifest(), &loop_);
  if (received.ok()) *sink = *std::move(received);
  return received.ok();
}

bool CrashWorld::ReceiveHalf(uint64_t snapshot) {
  std::shared_ptr<SnapshotSink> sink;
  if (!Receive(snapshot, &sink)) return false;
  SnapshotSource* source = snapshots_.at(snapshot).source().get();
  const size_t half = source->manifest().files.size() / 2;
  for (size_t file = 0; file < half; ++file) {
    if (!CopyFile(source, sink.get(), file, 4000).ok()) return false;
  }
  std::string part;
  return source->Read(half, 0, 10, &part).ok() && sink->Write(half, 0, part).ok();
}

bool CrashWorld::Load(uint64_t snapshot, std::string* directory) {
  std::shared_ptr<SnapshotSink> sink;
  if (!Receive(snapshot, &sink)) return false;
  if (!Copy(snapshots_.at(snapshot).source().get(), sink.get(), 4000).ok() || !sink->Finish().ok())
    return false;
  auto loaded = LoadIn(storage_.keeper.get(), std::move(sink), &loop_);
  if (loaded.ok()) *directory = *loaded;
  return loaded.ok();
}

bool CrashWorld::LoadAndDrop(uint64_t snapshot) {
  std::string directory;
  if (!Load(snapshot, &directory)) return false;
  storage_.keeper->DropLoaded();
  return true;
}

bool CrashWorld::Install(uint64_t snapshot) {
  std::string directory;
  if (!Load(snapshot, &directory)) return false;
  const raft::SnapshotMeta& meta = snapshots_.at(snapshot).source()->manifest().meta;
  LogWrite write;
  write.reset = LogReset{meta.index, meta.term, directory};
  write.hard_state =
      raft::HardState{raft::Term(std::max<uint64_t>(promises_.voted, 1)), raft::NodeId(1), meta.index};
  promises_.replaced = false;
  promises_.cut = std::max(promises_.cut, meta.index.value());  // from the moment it is submitted
  if (!Submit(std::move(write), true)) return false;
  promises_.acknowledged = std::max(promises_.acknowledged, meta.index.value());
  promises_.flushed = std::max(promises_.flushed, meta.index.value());
  storage_.keeper->Switch();
  while (loop_.waiting() > 0) loop_.RunOne();
  return true;
}

std::optional<std::string> CrashWorld::Check() {
  RocksDbLogStore& log = *storage_.log;
  Store& store = storage_.keeper->store();
  const uint64_t first = log.FirstIndex().value();
  const uint64_t applied = store.applied_index().value();
  if (first > promises_.cut + 1)
    return absl::StrCat("the log begins at ", first, ", cut was only up to ", promises_.cut);
  if (last() < promises_.acknowledged)
    return absl::StrCat("the log ends at ", last(), ", acknowledged was ", promises_.acknowledged);
  if (log.initial_hard_state().term.value() < promises_.voted)
    return absl::StrCat("the vote in term ", promises_.voted, " is gone");
  if (applied < promises_.flushed)
    return absl::StrCat("the state is at ", applied, ", flushed was ", promises_.flushed);
  if (applied > last() || applied + 1 < first) {
    return absl::StrCat("the state is at ", applied, ", the log has [", first, ", ", last(), "]");
  }
  if (store.state_hash() != HistoryHashes()[applied])
    return absl::StrCat("the state at ", applied, " is another");
  for (uint64_t i = first; i <= last(); ++i) {
    const auto entry = log.Entries(raft::LogIndex(i), raft::LogIndex(i + 1), 1);
    if (!entry.ok()) return absl::StrCat("entry ", i, ": ", entry.status().ToString());
    const bool right = *entry->front().data == *HistoryEntry(i).data;
    if (!right && (!promises_.replaced || i <= promises_.acknowledged))
      return absl::StrCat("entry ", i, " is another");
    if (!right) return std::nullopt;  // a leader would replace it
  }
  if (!Append(1)) return "no entry can be appended";
  if (!Apply(last()) || !Flush()) return "the rest of the log cannot be applied";
  if (store.state_hash() != HistoryHashes()[last()]) return "the state is another after the rest of the log";
  return std::nullopt;
}

}  // namespace cairn::storage
