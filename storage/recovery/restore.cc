#include "storage/recovery/restore.h"

#include <fcntl.h>
#include <fts.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <future>
#include <iterator>
#include <limits>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "storage/disk/file_blob_store.h"
#include "storage/disk/file_util.h"
#include "storage/disk/rocksdb_log_store.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "storage/disk/snapshot_meta.h"
#include "storage/mvcc/state_keeper.h"
#include "storage/mvcc/state_rewrite.h"
#include "storage/mvcc/store.h"
#include "storage/ports/coding.h"
#include "storage/ports/free_space.h"
#include "storage/recovery/bolt_reader.h"
#include "storage/recovery/etcd_import.h"
#include "storage/recovery/inline_work.h"
#include "storage/recovery/needed_keys.h"
#include "storage/recovery/survivor_log.h"

namespace cairn::storage {
namespace {

namespace fs = std::filesystem;

constexpr size_t kReplayEntries = 1000;

// A directory that goes unless it is kept. One that was there before says that a restore was cut short: no
// member starts beside it. It stays, empty, until the work is done.
class ScratchDirectory {
 public:
  explicit ScratchDirectory(std::string path) : path_(std::move(path)) {}
  ~ScratchDirectory() {
    if (!path_.empty()) Clear().IgnoreError();
  }
  absl::Status Make() {
    std::error_code error;
    was_there_ = fs::exists(path_, error);
    if (absl::Status status = Clear(); !status.ok()) return status;
    fs::create_directories(path_, error);
    if (error) return ErrnoStatus(error.value(), "making", path_);
    return chmod(path_.c_str(), 0700) == 0 ? absl::OkStatus()
                                           : ErrnoStatus(errno, "setting the mode of", path_);
  }
  void Done() { was_there_ = false; }
  void Keep() { path_.clear(); }
  // Removes what is in it, and itself unless it has to stay.
  absl::Status Clear() {
    std::error_code error;
    if (!was_there_) {
      fs::remove_all(path_, error);
    } else {
      for (const fs::directory_entry& entry : fs::directory_iterator(path_, error)) {
        fs::remove_all(entry.path(), error);
        if (error) break;
      }
    }
    return error ? ErrnoStatus(error.value(), "removing", path_) : absl::OkStatus();
  }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
  bool was_there_ = false;
};

// A state's database with the store on top of it.
struct OpenedState {
  std::unique_ptr<RocksDbStateEngine> engine;
  std::unique_ptr<FileBlobStore> blobs;
  std::unique_ptr<Store> store;
};

absl::StatusOr<OpenedState> OpenState(const std::string& path) {
  OpenedState state;
  RocksDbStateEngineOptions options;
  options.path = path + "/db";
  options.post = kPostInline;
  absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> engine = RocksDbStateEngine::Open(std::move(options));
  if (!engine.ok()) return engine.status();
  state.engine = *std::move(engine);
  absl::StatusOr<std::unique_ptr<FileBlobStore>> blobs = FileBlobStore::Open(path + "/index");
  if (!blobs.ok()) return blobs.status();
  state.blobs = *std::move(blobs);
  StoreOptions store_options;
  // The store hears of its own flushes by kPostInline, on the engine's thread: there must be none.
  store_options.flush_work = std::numeric_limits<uint64_t>::max();
  store_options.flush_bytes = std::numeric_limits<uint64_t>::max();
  // A transaction in the log has passed the cluster's --max-txn-ops, which a restore does not know.
  store_options.max_txn_ops = std::numeric_limits<int>::max();
  absl::StatusOr<std::unique_ptr<Store>> store =
      Store::Open(store_options, state.engine.get(), state.blobs.get(), kOffloadInline);
  if (absl::IsDataLoss(store.status())) {
    return absl::DataLossError(absl::StrCat(
        store.status().message(), ". The state is damaged: use another backup or another survivor"));
  }
  if (!store.ok()) return store.status();
  state.store = *std::move(store);
  return state;
}

absl::Status FlushNow(RocksDbStateEngine* engine) {
  std::promise<absl::Status> done;
  engine->Flush([&done](absl::Status status) { done.set_value(std::move(status)); });
  return done.get_future().get();
}

absl::Status ApplyNow(std::span<const raft::Entry> entries, OpenedState* state) {
  Outcome outcome;
  state->store->Apply(entries, &outcome);
  for (;;) {
    absl::Status status = state->store->Commit();
    if (IsCommitUnderWay(status)) continue;
    if (!absl::IsUnavailable(status)) return status;
    if (status = FlushNow(state->engine.get()); !status.ok()) return status;
  }
}

absl::Status AppendNow(RocksDbLogStore* log, LogWrite write) {
  std::promise<absl::Status> done;
  log->Append(std::move(write), [&done](absl::Status status) { done.set_value(std::move(status)); });
  return done.get_future().get();
}

// --- Who the new cluster is ---

uint64_t NotZero(uint64_t id) { return id == 0 ? 1 : id; }

uint64_t Hash(const std::string& bytes, uint64_t seed) {
  return NotZero(XXH64(bytes.data(), bytes.size(), seed));
}

struct NewCluster {
  Identity identity;
  RestoreChanges changes;
};

// From the plan and `seed`, which comes from the state, alone: every member finds the same.
absl::StatusOr<NewCluster> Plan(const RestorePlan& plan, uint64_t seed) {
  NewCluster cluster;
  std::set<std::string> names, urls;
  for (const RestoreMember& member : plan.members) {
    if (member.name.empty() || !names.insert(member.name).second) {
      return absl::InvalidArgumentError(
          absl::StrCat("the name \"", member.name, "\" stands twice among the new members or is empty"));
    }
    if (member.peer_urls.empty()) {
      return absl::InvalidArgumentError(absl::StrCat("member ", member.name, " has no peer URL"));
    }
    std::vector<std::string> sorted = member.peer_urls;
    std::sort(sorted.begin(), sorted.end());
    std::string text;
    for (const std::string& url : sorted) {
      if (!urls.insert(url).second) {
        return absl::InvalidArgumentError(absl::StrCat("the peer URL ", url, " stands twice"));
      }
      text.append(url).push_back('\0');
    }
    internal::MemberRecord& record = cluster.changes.members.emplace_back();
    record.set_member_id(Hash(text + plan.token, seed));
    record.set_incarnation(Hash(text + plan.token, ~seed));
    record.set_name(member.name);
    record.mutable_peer_urls()->Assign(member.peer_urls.begin(), member.peer_urls.end());
    if (member.name != plan.name) continue;
    cluster.identity.member_id = raft::NodeId(record.member_id());
    cluster.identity.incarnation_id = record.incarnation();
  }
  if (!cluster.identity.member_id) {
    return absl::InvalidArgumentError(absl::StrCat(
        "member \"", plan.name, "\" is not among the new members (check --name, --initial-cluster)"));
  }
  std::sort(cluster.changes.members.begin(), cluster.changes.members.end(),
            [](const auto& a, const auto& b) { return a.member_id() < b.member_id(); });
  // Members that were restored by different plans differ in their state: they are no cluster.
  std::string all(17, '\0');
  StoreLittle64(all.data(), static_cast<uint64_t>(plan.revision_bump));
  StoreLittle64(all.data() + 8, static_cast<uint64_t>(plan.least_revision));
  all[16] = static_cast<char>((plan.mark_compacted ? 1 : 0) | (plan.keep_auth ? 0 : 2));
  for (const internal::MemberRecord& record : cluster.changes.members) {
    const raft::NodeId id(record.member_id());
    cluster.changes.configuration.voters.push_back(id);
    cluster.changes.configuration.incarnations.push_back({id, record.incarnation()});
    record.AppendToString(&all);
  }
  cluster.identity.cluster_id = Hash(all + plan.token, seed);
  cluster.changes.cluster_id = cluster.identity.cluster_id;
  cluster.changes.least_revision = plan.least_revision;
  cluster.changes.revision_bump = plan.revision_bump;
  cluster.changes.mark_compacted = plan.mark_compacted;
  cluster.changes.keep_auth = plan.keep_auth;
  return cluster;
}

// --- Making its directory ---

// What is moved into a directory that is there already. The identity comes last: a member does not start on
// parts without it.
constexpr const char* kParts[] = {"LOCK", "raft", kFirstState, "identity"};

// The directory to make. Its paths lead through `place`, so they keep their meaning during a long restore.
struct RestoreTarget {
  // The result is built in the directory if that exists, since it may be a volume of its own. Otherwise it is
  // built beside the directory, with that name in front.
  std::string BuildingPath() const { return absl::StrCat(path, exists ? "/" : ".", kRestoringDirectory); }

  HeldDirectory place;  // the directory itself, or else the nearest one above it
  std::string path;     // without a slash at its end
  bool exists = false;
};

// Whether it holds nothing but what a new volume has, and what a restore that was cut short has left.
bool IsFree(const fs::path& directory, std::error_code& error) {
  const bool cut_short = IsRestoreIncomplete(directory.string());
  const fs::directory_iterator entries(directory, error);
  return !error && std::all_of(begin(entries), end(entries), [&](const fs::directory_entry& entry) {
    const fs::path name = entry.path().filename();
    return name == "lost+found" || name == kRestoringDirectory ||
           (cut_short && std::find(std::begin(kParts), std::end(kParts), name) != std::end(kParts));
  });
}

absl::StatusOr<RestoreTarget> FindTarget(const std::string& data_dir) {
  std::error_code error;
  fs::path path = fs::absolute(data_dir, error);
  if (!error) path = fs::weakly_canonical(path, error);
  if (error) return ErrnoStatus(error.value(), "looking for", data_dir);
  if (!path.has_filename()) path = path.parent_path();
  fs::path place = path;
  while (!fs::exists(place, error) && place.has_relative_path()) place = place.parent_path();
  RestoreTarget target{HeldDirectory(place), "", place == path};
  if (!target.place.valid() && !target.exists) return ErrnoStatus(errno, "opening", place.string());
  target.path = target.place.path();
  if (!target.exists) absl::StrAppend(&target.path, "/", path.lexically_relative(place).string());
  if (!target.exists || (target.place.valid() && IsFree(target.path, error))) return target;
  return absl::FailedPreconditionError(
      absl::StrCat(data_dir, " is not empty: restore into a directory that does not exist or is empty"));
}

// The identity first: without it the directory counts as half restored, should this be cut short too.
absl::Status RemoveParts(const std::string& data_dir) {
  for (auto part = std::rbegin(kParts); part != std::rend(kParts); ++part) {
    const fs::path path = fs::path(data_dir) / *part;
    std::error_code error;
    fs::remove_all(path, error);
    if (error) return ErrnoStatus(error.value(), "removing", path.string());
  }
  return absl::OkStatus();
}

// Before anything is built in a directory that is there: nobody else may read it, and what an earlier restore
// had moved into it goes.
absl::Status PrepareTarget(const RestoreTarget& target) {
  if (!target.exists) return absl::OkStatus();
  if (chmod(target.path.c_str(), 0700) != 0 && errno != EPERM) {
    return ErrnoStatus(errno, "setting the mode of", target.path);
  }
  return IsRestoreIncomplete(target.path) ? RemoveParts(target.path) : absl::OkStatus();
}

// Root restores for the user that the member runs as: whoever owns `place`.
absl::Status GiveToOwnerOf(const std::string& place, std::string built) {
  if (geteuid() != 0) return absl::OkStatus();
  struct stat owner{};
  if (stat(place.c_str(), &owner) != 0) return ErrnoStatus(errno, "looking at", place);
  // fts notices when that user puts a link in the place of a directory meanwhile. Each directory comes after
  // what is in it: until then only root looks into it.
  char* const roots[] = {built.data(), nullptr};
  const std::unique_ptr<FTS, int (*)(FTS*)> tree(fts_open(roots, FTS_PHYSICAL, nullptr), fts_close);
  if (tree == nullptr) return ErrnoStatus(errno, "listing", built);
  while (FTSENT* entry = fts_read(tree.get())) {
    if (entry->fts_info == FTS_D) continue;
    if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS) {
      return ErrnoStatus(entry->fts_errno, "looking at", entry->fts_path);
    }
    if (lchown(entry->fts_accpath, owner.st_uid, owner.st_gid) != 0) {
      return ErrnoStatus(errno, "changing the owner of", entry->fts_path);
    }
  }
  return absl::OkStatus();
}

// All of it, however it came there.
absl::Status SyncFileSystemOf(const std::string& path) {
  const FileDescriptor directory(open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory.valid()) return ErrnoStatus(errno, "opening", path);
  return syncfs(directory.get()) == 0 ? absl::OkStatus() : ErrnoStatus(errno, "syncing", path);
}

absl::Status MoveParts(const std::string& from, const std::string& to) {
  for (const char* part : kParts) {
    const std::string path = absl::StrCat(from, "/", part);
    // The directory that it goes to may be another's, and open to all.
    if (fs::is_directory(path) && chmod(path.c_str(), 0700) != 0) {
      return ErrnoStatus(errno, "setting the mode of", path);
    }
    if (std::rename(path.c_str(), absl::StrCat(to, "/", part).c_str()) != 0) {
      return ErrnoStatus(errno, "moving", path);
    }
    if (absl::Status status = SyncDirectory(to); !status.ok()) return status;
  }
  return absl::OkStatus();
}

// What was built becomes the member's directory.
absl::Status Publish(ScratchDirectory* building, const RestoreTarget& target) {
  if (target.place.IsDisplaced()) {
    return absl::FailedPreconditionError(
        absl::StrCat(target.place.name(),
                     " was moved or replaced during the restore, so nothing is restored: run it again"));
  }
  const std::string& data_dir = target.path;
  const std::string parent = fs::path(data_dir).parent_path().string();
  absl::Status status = GiveToOwnerOf(target.exists ? data_dir : parent, building->path());
  if (status.ok()) status = SyncFileSystemOf(building->path());
  if (!status.ok()) return status;
  if (!target.exists) {
    // Fails where a member has begun there meanwhile.
    if (std::rename(building->path().c_str(), data_dir.c_str()) != 0) {
      return ErrnoStatus(errno, "renaming", building->path());
    }
    building->Keep();
    return SyncDirectory(parent);
  }
  status = MoveParts(building->path(), data_dir);
  if (status.ok()) {
    building->Done();
  } else if (!RemoveParts(data_dir).ok()) {
    // Parts that stay are for the next restore to remove, which knows them by the directory beside them.
    building->Keep();
  }
  return status;
}

// The log of a new cluster: empty, behind the state's position.
absl::Status MakeLog(const std::string& path, const StateMeta& state) {
  RocksDbLogStoreOptions options;
  options.path = path;
  options.create = true;
  options.post = kPostInline;
  absl::StatusOr<std::unique_ptr<RocksDbLogStore>> log = RocksDbLogStore::Open(std::move(options));
  if (!log.ok()) return log.status();
  LogWrite write;
  write.hard_state = raft::HardState{state.term, raft::NodeId(0), state.index};
  write.reset = LogReset{state.index, state.term, kFirstState};
  write.stamp = LevelStamp{state.level, ""};
  return AppendNow(log->get(), std::move(write));
}

// `building` holds state.1/ and nothing else; it becomes `target`.
absl::StatusOr<Restored> FoundCluster(OpenedState state, const NewCluster& cluster, DataDir* directory,
                                      ScratchDirectory* building, const RestoreTarget& target) {
  Restored restored;
  restored.identity = cluster.identity;
  if (state.store != nullptr) {
    restored.keys = state.store->key_count();
    restored.secret_keys = NeededKeys::Of(*state.store).ids();
  }
  state.store.reset();
  absl::Status status = RewriteForRestore(cluster.changes, state.engine.get());
  if (status.ok()) status = FlushNow(state.engine.get());
  if (!status.ok()) return status;
  const absl::StatusOr<StateMeta> meta = ReadSnapshotMeta(*state.engine);
  if (!meta.ok()) return meta.status();
  restored.revision = meta->revision;
  if (std::string warning = QuotaWarning(state.engine->disk_bytes()); !warning.empty()) {
    restored.warnings.push_back(std::move(warning));
  }
  state.engine.reset();
  status = MakeLog(directory->raft_path(), *meta);
  if (status.ok()) status = SyncDirectory(directory->state_path(kFirstState));
  if (status.ok()) status = directory->FinishFirstStart();
  if (!status.ok()) return status;
  if (status = Publish(building, target); !status.ok()) return status;
  return restored;
}

// state.1/db/ in `directory`, empty.
absl::StatusOr<std::string> MakeDatabaseDirectory(const DataDir& directory) {
  std::string path = directory.state_path(kFirstState) + "/db";
  std::error_code error;
  fs::create_directories(path, error);
  if (error) return ErrnoStatus(error.value(), "making", path);
  return path;
}

// --- From a snapshot of etcd ---

// The state gets no store, because building the index would cost as much as the member's first start.
absl::StatusOr<OpenedState> WriteImport(const EtcdImport& checked, bool keep_auth,
                                        const std::string& database, const Progress& progress) {
  RocksDbStateEngineOptions options;
  options.path = database;
  options.create = true;
  options.post = kPostInline;
  options.background_bytes_per_second = uint64_t{16} << 30;  // No client waits for this disk.
  absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> engine = RocksDbStateEngine::Open(std::move(options));
  if (!engine.ok()) return engine.status();
  const auto write = [&engine](StateBatch& batch) {
    for (;;) {
      absl::Status status = (*engine)->Write(batch);
      if (!absl::IsUnavailable(status)) return status;
      if (status = FlushNow(engine->get()); !status.ok()) return status;
    }
  };
  absl::Status status = checked.Write(keep_auth, engine->get(), write, progress);
  // The next write must find room in memory.
  if (status.ok()) status = FlushNow(engine->get());
  if (!status.ok()) return status;
  OpenedState state;
  state.engine = *std::move(engine);
  return state;
}

absl::StatusOr<Restored> RestoreEtcdSnapshot(const std::string& path, const RestoreTarget& target,
                                             const RestorePlan& plan, const Progress& progress) {
  // The restore reads the file three times, and shows one bar.
  const auto pass = [&progress](uint64_t number) -> Progress {
    if (!progress) return nullptr;
    return
        [&progress, number](uint64_t done, uint64_t total) { progress((number * total + done) / 3, total); };
  };
  const absl::StatusOr<std::unique_ptr<BoltFile>> file = BoltFile::Open(path, pass(0));
  if (!file.ok()) return file.status();
  if (!(*file)->ends_with_sha256() && !plan.skip_hash_check) {
    return absl::FailedPreconditionError(
        absl::StrCat(path,
                     " has no SHA-256 at its end. If it is the file member/snap/db of a stopped etcd, add "
                     "--skip-hash-check. Otherwise it is cut short: save a new snapshot"));
  }
  const absl::StatusOr<EtcdImport> checked = EtcdImport::Check(**file, pass(1));
  if (!checked.ok()) return checked.status();
  absl::Status status = checked->CheckLimits(plan.keep_auth);
  if (!status.ok()) return status;
  const absl::StatusOr<NewCluster> cluster = Plan(plan, checked->seed());
  if (!cluster.ok()) return cluster.status();

  if (status = PrepareTarget(target); !status.ok()) return status;
  ScratchDirectory building(target.BuildingPath());
  if (status = building.Make(); !status.ok()) return status;
  absl::StatusOr<std::unique_ptr<DataDir>> directory = DataDir::Open(building.path(), cluster->identity);
  if (!directory.ok()) return directory.status();
  const absl::StatusOr<std::string> database = MakeDatabaseDirectory(**directory);
  if (!database.ok()) return database.status();
  // The directory for checkpoints must get the member's owner too.
  status = FileBlobStore::Open((*directory)->state_path(kFirstState) + "/index").status();
  if (!status.ok()) return status;
  absl::StatusOr<OpenedState> state = WriteImport(*checked, plan.keep_auth, *database, pass(2));
  if (!state.ok()) return state.status();
  absl::StatusOr<Restored> restored =
      FoundCluster(*std::move(state), *cluster, directory->get(), &building, target);
  if (!restored.ok()) return restored;
  restored->keys = checked->contents().keys;
  restored->secret_keys = checked->contents().secret_keys;
  const std::vector<std::string>& warnings = checked->contents().warnings;
  restored->warnings.insert(restored->warnings.begin(), warnings.begin(), warnings.end());
  return restored;
}

// --- From a survivor ---

// A copy of the directory with all that is in it.
absl::Status CopyDirectory(const std::string& from, const std::string& to, const Progress& progress) {
  std::error_code error;
  std::vector<fs::directory_entry> files;
  uint64_t total = 0;
  fs::create_directories(to, error);
  for (fs::recursive_directory_iterator next(from, error), end; !error && next != end;
       next.increment(error)) {
    if (next->is_directory(error)) {
      fs::create_directories(fs::path(to) / next->path().lexically_relative(from), error);
    } else {
      files.push_back(*next);
      total += next->file_size(error);
    }
  }
  uint64_t done = 0;
  for (const fs::directory_entry& file : files) {
    if (!error) fs::copy_file(file.path(), fs::path(to) / file.path().lexically_relative(from), error);
    if (error) break;
    done += file.file_size(error);
    progress(done, total);
  }
  return error ? ErrnoStatus(error.value(), "copying", from) : absl::OkStatus();
}

// What the log has beyond the state: with the quorum gone nobody can say what of it was acknowledged.
absl::Status ReplayLog(std::unique_ptr<RocksDbLogStore> log, OpenedState* state, const Progress& progress) {
  if (log == nullptr) return absl::OkStatus();
  const raft::LogIndex last = log->LastIndex();
  const raft::LogIndex applied = state->store->applied_index();
  for (raft::LogIndex next = applied + 1; next <= last;) {
    const raft::LogIndex end = std::min(last + 1, next + kReplayEntries);
    absl::StatusOr<std::vector<raft::Entry>> entries =
        log->Entries(next, end, std::numeric_limits<size_t>::max());
    if (!entries.ok()) return entries.status();
    if (absl::Status status = ApplyNow(*entries, state); !status.ok()) return status;
    next = entries->back().index + 1;
    progress(next - applied - 1, last - applied);
  }
  return absl::OkStatus();
}

}  // namespace

std::string QuotaWarning(uint64_t state_bytes) {
  if (state_bytes <= kDefaultQuotaBytes / 5 * 4) return "";
  constexpr uint64_t kGiB = uint64_t{1} << 30;
  const uint64_t needed = (state_bytes + state_bytes / 2 + kGiB - 1) / kGiB * kGiB;
  return absl::StrCat("the data takes ", state_bytes >> 20, " MiB, which is over 80 % of the default quota. ",
                      "Start every member with --quota-backend-bytes=", needed, " or more");
}

bool IsEtcdSnapshot(const std::string& path) { return !BeginsLikeBackup(path) && BoltFile::Recognizes(path); }

absl::StatusOr<BackupContents> InspectBackup(const std::string& path, const std::string& scratch,
                                             const Progress& progress) {
  ScratchDirectory directory(scratch);
  absl::Status status = directory.Make();
  std::error_code error;
  fs::create_directory(scratch + "/db", error);
  if (!status.ok()) return status;
  absl::StatusOr<BackupInfo> info = ExtractBackup(path, scratch + "/db", progress);
  if (!info.ok()) return info.status();
  absl::StatusOr<OpenedState> state = OpenState(scratch);
  if (!state.ok()) return state.status();
  if (status = CheckLoaded(*state->store, info->manifest); !status.ok()) return status;
  BackupContents contents;
  contents.info = *std::move(info);
  contents.keys = state->store->key_count();
  contents.members = state->store->Members();
  contents.secret_keys = NeededKeys::Of(*state->store).ids();
  return contents;
}

absl::StatusOr<Restored> RestoreBackup(const std::string& path, const std::string& data_dir,
                                       const RestorePlan& plan, const Progress& progress,
                                       const LogReplay* replay) {
  const absl::StatusOr<RestoreTarget> target = FindTarget(data_dir);
  if (!target.ok()) return target.status();
  // First: a plan that is none says so before a long read. The seed follows below.
  absl::Status status = Plan(plan, 0).status();
  if (status.ok() && IsEtcdSnapshot(path)) return RestoreEtcdSnapshot(path, *target, plan, progress);
  if (status.ok()) status = PrepareTarget(*target);
  if (!status.ok()) return status;
  ScratchDirectory building(target->BuildingPath());
  if (status = building.Make(); !status.ok()) return status;
  const std::string files = building.path() + "/files";
  std::error_code error;
  fs::create_directory(files, error);
  const absl::StatusOr<BackupInfo> info = ExtractBackup(path, files, progress);
  if (!info.ok()) return info.status();
  const absl::StatusOr<NewCluster> cluster = Plan(plan, replay != nullptr ? replay->seed : info->manifest.id);
  if (!cluster.ok()) return cluster.status();
  absl::StatusOr<std::unique_ptr<DataDir>> directory = DataDir::Open(building.path(), cluster->identity);
  if (!directory.ok()) return directory.status();
  const absl::StatusOr<std::string> database = MakeDatabaseDirectory(**directory);
  if (!database.ok()) return database.status();
  if (std::rename(files.c_str(), database->c_str()) != 0) return ErrnoStatus(errno, "renaming", files);
  absl::StatusOr<OpenedState> state = OpenState((*directory)->state_path(kFirstState));
  if (!state.ok()) return state.status();
  status = CheckLoaded(*state->store, info->manifest);
  if (status.ok() && replay != nullptr)
    status = replay->run(*state->store, [&state](auto entries) { return ApplyNow(entries, &*state); });
  if (!status.ok()) return status;
  return FoundCluster(*std::move(state), *cluster, directory->get(), &building, *target);
}

absl::StatusOr<Restored> RestoreSurvivor(const std::string& old_data_dir, const std::string& data_dir,
                                         const RestorePlan& plan, const SurvivorProgress& progress) {
  const absl::StatusOr<RestoreTarget> target = FindTarget(data_dir);
  if (!target.ok()) return target.status();
  absl::Status status = Plan(plan, 0).status();
  if (!status.ok()) return status;
  const absl::StatusOr<std::unique_ptr<DataDir>> locked = DataDir::OpenUsed(old_data_dir);
  if (!locked.ok()) return locked.status();

  if (status = PrepareTarget(*target); !status.ok()) return status;
  ScratchDirectory building(target->BuildingPath());
  ScratchDirectory old_log(building.path() + "/old-log");
  status = building.Make();
  // Opening writes: on copies, so that the survivor stays as it is.
  uint64_t log_bytes = 0;
  if (status.ok() && (*locked)->held_log().valid()) {
    status = CopyDirectory((*locked)->raft_path(), old_log.path(), [&](uint64_t done, uint64_t total) {
      log_bytes = total;
      if (progress) progress("copying the log", done, total);
    });
  }
  if (!status.ok()) return status;
  absl::StatusOr<SurvivorLog> left = OpenSurvivorLog(**locked, old_log.path(), /*read_only=*/false);
  if (!left.ok()) return left.status();
  const std::string& current = left->state_directory;
  const std::string copied = building.path() + "/copied";
  status = CopyDirectory((*locked)->state_path(current) + "/db", copied, [&](uint64_t done, uint64_t total) {
    if (progress) progress("copying the state", done, total);
  });
  if (!status.ok()) return status;

  // The seed needs the state and the directory needs the seed: the state is opened where it was copied to.
  uint64_t seed = 0;
  {
    RocksDbStateEngineOptions options;
    options.path = copied;
    options.post = kPostInline;
    options.read_only = true;
    const absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> engine =
        RocksDbStateEngine::Open(std::move(options));
    if (!engine.ok()) return engine.status();
    const absl::StatusOr<StateMeta> meta = ReadSnapshotMeta(**engine);
    if (!meta.ok()) return meta.status();
    seed = meta->state_hash ^ meta->index.value() ^ (*locked)->identity().incarnation_id;
  }
  const absl::StatusOr<NewCluster> cluster = Plan(plan, seed);
  if (!cluster.ok()) return cluster.status();
  absl::StatusOr<std::unique_ptr<DataDir>> directory = DataDir::Open(building.path(), cluster->identity);
  if (!directory.ok()) return directory.status();
  const absl::StatusOr<std::string> database = MakeDatabaseDirectory(**directory);
  if (!database.ok()) return database.status();
  if (std::rename(copied.c_str(), database->c_str()) != 0) return ErrnoStatus(errno, "renaming", copied);
  absl::StatusOr<OpenedState> state = OpenState((*directory)->state_path(kFirstState));
  if (!state.ok()) return state.status();
  status = ReplayLog(std::move(left->log), &*state, [&](uint64_t entries, uint64_t all) {
    if (progress) progress("replaying the log", log_bytes * entries / all, log_bytes);
  });
  if (status.ok()) status = old_log.Clear();
  if (!status.ok()) return status;
  return FoundCluster(*std::move(state), *cluster, directory->get(), &building, *target);
}

}  // namespace cairn::storage
