#include "storage/recovery/verify.h"

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <unordered_map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "raft/conf_change.h"
#include "storage/disk/file_blob_store.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "storage/mvcc/checkpoint.h"
#include "storage/mvcc/cluster_meta.h"
#include "storage/mvcc/family_check.h"
#include "storage/mvcc/state_record.h"
#include "storage/mvcc/store.h"
#include "storage/mvcc/wire.h"
#include "storage/recovery/inline_work.h"
#include "storage/recovery/survivor_log.h"

namespace cairn::storage {
namespace {

constexpr uint64_t kProgressEvery = 4096;

// An empty, read-only blob store. A store that opens with it builds its index from all events.
class NoCheckpoints : public BlobStore {
 public:
  absl::StatusOr<std::unique_ptr<BlobWriter>> Create(std::string_view /*name*/) override {
    return absl::FailedPreconditionError("verification writes no checkpoints");
  }
  absl::StatusOr<std::string> Read(std::string_view /*name*/) const override { return NoSuchCheckpoint(); }
  absl::Status Remove(std::string_view /*name*/) override { return NoSuchCheckpoint(); }
  std::vector<std::string> List() const override { return {}; }

 private:
  static absl::Status NoSuchCheckpoint() { return absl::NotFoundError("verification reads no checkpoints"); }
};

absl::StatusOr<std::unique_ptr<RocksDbLogStore>> OpenLog(const DataDir& directory) {
  RocksDbLogStoreOptions options;
  options.path = directory.raft_path();
  options.read_only = true;
  options.post = kPostInline;
  options.tail_bytes = 1 << 20;
  return RocksDbLogStore::Open(std::move(options));
}

absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> OpenEngine(const DataDir& directory,
                                                               const std::string& state) {
  RocksDbStateEngineOptions options;
  options.path = directory.state_path(state) + "/db";
  options.read_only = true;
  options.post = kPostInline;
  return RocksDbStateEngine::Open(std::move(options));
}

absl::StatusOr<StateRecord> ReadState(const StateEngine& engine) {
  StateRecord record;
  std::string bytes;
  absl::Status status = engine.Get(Family::kMeta, kStateKey, ReadTier::kAll, &bytes);
  if (absl::IsNotFound(status)) return record;
  if (status.ok()) status = DecodeStateRecord(bytes, &record);
  if (!status.ok()) return status;
  return record;
}

// DATA_LOSS when the log begins behind what follows on the state.
absl::Status CheckLogReaches(const StateRecord& state, const RocksDbLogStore& log) {
  if (state.applied_index + 1 >= log.FirstIndex().value()) return absl::OkStatus();
  return absl::DataLossError(absl::StrCat("the state has applied up to entry ", state.applied_index,
                                          ", the log begins only at ", log.FirstIndex().value()));
}

std::string Place(EventPosition position) {
  return absl::StrCat("revision ", position.main.value(), ", change ", position.sub);
}

class Verifier {
 public:
  Verifier(VerifyReport* report, const VerifyProgress& progress) : report_(report), progress_(progress) {}

  void Log(const RocksDbLogStore& log) {
    raft::LogIndex expected = log.FirstIndex();
    raft::Term term = log.TermAt(expected - 1).value_or(raft::Term(0));
    const uint64_t total = log.LastIndex() + 1 - log.FirstIndex();
    const absl::Status read = log.Scan([&](const absl::StatusOr<raft::Entry>& entry) {
      Count("log", ++report_->log_entries, total);
      if (!entry.ok()) {
        Add("log", std::string(entry.status().message()));
        ++expected;
        return;
      }
      if (entry->index != expected) {
        Add("log",
            absl::StrCat("entries ", expected.value(), " to ", entry->index.value() - 1, " are missing"));
      }
      if (entry->term < term) {
        Add("log", absl::StrCat("entry ", entry->index.value(), " is of term ", entry->term.value(),
                                ", the one before it of term ", term.value()));
      }
      expected = entry->index + 1;
      term = entry->term;
    });
    AddIfError("log", read);
    if (log.initial_hard_state().term < term) {
      Add("log", absl::StrCat("the stored term ", log.initial_hard_state().term.value(),
                              " is older than the last entry's, ", term.value()));
    }
  }

  void State(const StateRecord& state, const RocksDbLogStore* log) {
    if (log == nullptr) return;
    if (state.applied_index > log->LastIndex().value()) {
      Add("state", absl::StrCat("the state has applied entry ", state.applied_index, ", the log ends at ",
                                log->LastIndex().value()));
    } else if (const absl::Status reaches = CheckLogReaches(state, *log); !reaches.ok()) {
      AddIfError("state", reaches);
    } else if (absl::StatusOr<raft::Term> term = log->TermAt(raft::LogIndex(state.applied_index));
               term.ok() && term->value() != state.applied_term) {
      Add("state", absl::StrCat("the state took entry ", state.applied_index, " of term ", state.applied_term,
                                ", the log has it of term ", term->value()));
    }
  }

  // Every checksum, the order, and that each change names the value it took the place of.
  void Events(const StateEngine& engine, const StateRecord& state) {
    std::optional<EventPosition> before;
    auto rows = engine.Scan(Family::kEvents, {}, {});
    for (; rows->Valid(); rows->Next()) {
      Count("events", ++report_->events, 0);
      EventPosition position;
      EventRecord record;
      absl::Status status = DecodeEventKey(rows->key(), &position);
      if (status.ok() && position.main.value() > state.revision) {
        // A flush may have caught a write half-way: a start passes it over, and the log brings it again.
        Add("events", absl::StrCat(Place(position), " is behind the state's revision, ", state.revision),
            /*fatal=*/false);
        continue;
      }
      if (status.ok()) status = DecodeEventRecord(position, rows->value(), &record);
      if (!status.ok()) {
        Add("events", absl::StrCat(Place(position), ": ", status.message()));
        continue;
      }
      const bool first = !before || before->main != position.main;
      if (position.main.value() > state.compact_revision && position.sub != (first ? 0 : before->sub + 1)) {
        Add("events", absl::StrCat("changes before ", Place(position), " are missing"));
      }
      before = position;
      CheckPrevious(position, record, state);
    }
    AddIfError("events", rows->status());
    if (rows->status().ok()) NewestEvent(engine, state, before ? before->main.value() : 0);
  }

  // An older build writes no record for CheckFamilies. The revision gives a hint, but no proof.
  void NewestEvent(const StateEngine& engine, const StateRecord& state, int64_t newest) {
    if (state.revision <= std::max({newest, state.compact_revision, int64_t{1}})) return;
    const absl::StatusOr<std::optional<FamilyRecord>> record = ReadFamilyRecord(engine, state);
    if (!record.ok() || (record->has_value() && (*record)->newest_event != EventPosition())) return;
    Add("events",
        absl::StrCat("the state is at revision ", state.revision, ", but its newest event has revision ",
                     newest,
                     ". That is normal after a restore with --keep-watches. Otherwise writes are missing: "
                     "replace this member (cairn member replace)"),
        /*fatal=*/false);
  }

  void Checkpoints(const std::string& path, uint64_t database_id) {
    const absl::StatusOr<std::unique_ptr<FileBlobStore>> blobs = FileBlobStore::Open(path);
    if (!blobs.ok()) return AddIfError("checkpoints", blobs.status());
    for (const std::string& name : (*blobs)->List()) {
      ++report_->checkpoints;
      absl::StatusOr<std::string> bytes = (*blobs)->Read(name);
      absl::Status status = bytes.status();
      CheckpointHeader header;
      CheckpointRecords records;
      DeadRevisions dead;
      if (status.ok()) status = DecodeCheckpoint(*bytes, database_id, &header, &records, &dead);
      records.Delete();
      if (!status.ok()) Add("checkpoints", absl::StrCat(name, ": ", status.message()), /*fatal=*/false);
    }
  }

  // What a start does: leases, members, the comparison of the families, and the index from all events.
  void Index(StateEngine* engine) {
    Count("index", 0, 0);
    NoCheckpoints blobs;
    const absl::StatusOr<std::unique_ptr<Store>> store =
        Store::Open(StoreOptions(), engine, &blobs, kOffloadInline);
    if (!store.ok()) return AddIfError("index", store.status());
    report_->keys = (*store)->key_count();
    report_->leases = (*store)->lease_count();
  }

  void AddIfError(const std::string& part, const absl::Status& status) {
    if (!status.ok()) Add(part, std::string(status.message()));
  }

  void Add(const std::string& part, const std::string& what, bool fatal = true) {
    if (++found_[part] > kMaxFindings) {
      ++report_->suppressed;
    } else {
      report_->findings.push_back({part, WithRealPaths(what), fatal});
    }
  }

  void Count(std::string_view part, uint64_t done, uint64_t total) const {
    if (progress_ && done % kProgressEvery == 0) progress_(part, done, total);
  }

 private:
  struct Newest {
    EventPosition position;
    bool deleted = false;
  };

  void CheckPrevious(EventPosition position, const EventRecord& record, const StateRecord& state) {
    std::string key(1, static_cast<char>(record.space));  // each space has its own keys
    key.append(KeyOfEventWire(record.wire));
    auto [at, is_new] = newest_.try_emplace(key);
    const Newest before = std::exchange(at->second, Newest{position, record.is_delete});
    // Changes of one key within a transaction all name what was there before it.
    if (!is_new && before.position.main == position.main) return;
    const bool existed = !is_new && !before.deleted;
    const EventPosition expected = existed ? before.position : EventPosition();
    if (record.previous == expected) return;
    // What came before may have been compacted away.
    if (!existed && record.previous.main.value() <= state.compact_revision) return;
    Add("events", absl::StrCat(Place(position), " follows ", Place(record.previous),
                               " of its key, found was ", existed ? Place(expected) : "none"));
  }

  VerifyReport* const report_;
  const VerifyProgress& progress_;
  std::map<std::string, uint64_t> found_;  // by part
  std::unordered_map<std::string, Newest> newest_;
};

}  // namespace

absl::StatusOr<VerifyReport> VerifyDataDir(const std::string& path, const VerifyProgress& progress) {
  const absl::StatusOr<std::unique_ptr<DataDir>> directory = DataDir::OpenUsed(path);
  VerifyReport report;
  Verifier verifier(&report, progress);
  if (absl::IsDataLoss(directory.status())) {
    verifier.AddIfError("identity", directory.status());
    return report;  // it alone says whose the rest is
  }
  if (!directory.ok()) return directory.status();
  report.identity = (*directory)->identity();
  verifier.AddIfError("identity", (*directory)->CheckOutdated());

  absl::StatusOr<std::unique_ptr<RocksDbLogStore>> log = OpenLog(**directory);
  // A newer format, or the torn end of a power cut, which is no damage.
  if (absl::IsFailedPrecondition(log.status())) return log.status();
  if (!log.ok()) {
    verifier.AddIfError("log", log.status());
    return report;  // it alone says which state counts
  }
  verifier.Log(**log);
  report.level = (*log)->initial_level();

  const std::string& state_directory = (*log)->state_directory();
  absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> engine = OpenEngine(**directory, state_directory);
  if (absl::IsFailedPrecondition(engine.status())) return engine.status();
  if (!engine.ok()) {
    verifier.AddIfError("state", engine.status());
    return report;
  }
  verifier.Count("tables", 0, 0);
  verifier.AddIfError("tables", (*engine)->VerifyChecksums());
  const absl::StatusOr<StateRecord> state = ReadState(**engine);
  if (!state.ok()) {
    verifier.AddIfError("state", state.status());
    return report;
  }
  const raft::LogIndex committed = (*log)->initial_hard_state().commit;
  if (committed.value() > state->applied_index) {
    report.unapplied_entries = committed.value() - state->applied_index;
  }
  verifier.State(*state, log->get());
  verifier.Events(**engine, *state);
  verifier.Index(engine->get());
  verifier.Checkpoints((*directory)->state_path(state_directory) + "/index", report.identity.incarnation_id);
  return report;
}

absl::StatusOr<Survey> SurveyDataDir(const std::string& path) {
  const absl::StatusOr<std::unique_ptr<DataDir>> directory = DataDir::OpenUsed(path);
  if (!directory.ok()) return directory.status();
  const absl::StatusOr<SurvivorLog> left =
      OpenSurvivorLog(**directory, (*directory)->raft_path(), /*read_only=*/true);
  if (!left.ok()) return left.status();
  const absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> engine =
      OpenEngine(**directory, left->state_directory);
  if (!engine.ok()) return engine.status();
  const absl::StatusOr<StateRecord> state = ReadState(**engine);
  if (!state.ok()) return state.status();
  ClusterMeta cluster;
  if (absl::Status status = ReadClusterMeta(**engine, &cluster); !status.ok()) return status;

  Survey survey;
  survey.identity = (*directory)->identity();
  survey.log_loss = left->loss;
  survey.refused = left->loss.empty() ? (*directory)->CheckOutdated() : absl::DataLossError(left->loss);
  survey.applied_index = raft::LogIndex(state->applied_index);
  survey.applied_term = raft::Term(state->applied_term);
  survey.state_hash = state->state_hash;
  survey.revision = Revision(state->revision);
  survey.cluster_id = cluster.cluster_id;
  survey.configuration = std::move(cluster.configuration);
  for (const auto& [id, record] : cluster.members.all()) survey.members.push_back(record);
  const RocksDbLogStore* const log = left->log.get();
  if (log == nullptr) {
    survey.first_index = survey.applied_index + 1;
    survey.hard_state.commit = survey.last_index = survey.applied_index;
    survey.hard_state.term = survey.last_term = survey.applied_term;
    return survey;
  }
  if (absl::Status status = CheckLogReaches(*state, *log); !status.ok()) return status;
  const absl::StatusOr<raft::Term> last_term = log->TermAt(log->LastIndex());
  if (!last_term.ok()) return last_term.status();
  survey.hard_state = log->initial_hard_state();
  survey.first_index = log->FirstIndex();
  survey.last_index = log->LastIndex();
  survey.last_term = *last_term;
  // A configuration counts from its entry on, applied or not; and what was applied need not be on the disk
  // yet.
  const std::vector<raft::Entry> changes = log->initial_conf_changes();
  if (!changes.empty() && changes.back().index > survey.applied_index) {
    absl::StatusOr<raft::ConfChange> newest = raft::DecodeConfChange(*changes.back().data);
    if (!newest.ok()) return newest.status();
    survey.configuration = std::move(newest->configuration);
  }
  return survey;
}

}  // namespace cairn::storage
