#include "storage/disk/rocksdb_state_keeper.h"

#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "storage/disk/file_util.h"
#include "storage/disk/gradual_delete.h"
#include "storage/disk/rocksdb_util.h"
#include "storage/disk/snapshot_meta.h"

namespace cairn::storage {
namespace {

constexpr int kWorkerNice = 10;  // of 19: whatever serves clients goes first

uint64_t NumberOf(const std::string& directory) {
  uint64_t number = 0;
  if (!absl::SimpleAtoi(directory.substr(directory.find('.') + 1), &number)) return 0;
  return number;
}

// Tables are linked: RocksDB never writes to one that is finished. All else is small and is copied.
absl::Status LinkOrCopy(rocksdb::Env* env, const std::string& from, const std::string& to) {
  if (from.ends_with(".sst")) {
    return FromRocksDb(env->LinkFile(from, to), absl::StrCat("linking ", from, " as ", to));
  }
  std::string content;
  rocksdb::Status status = rocksdb::ReadFileToString(env, from, &content);
  if (status.ok()) status = rocksdb::WriteStringToFile(env, content, to, /*should_sync=*/true);
  return FromRocksDb(status, absl::StrCat("copying ", from, " to ", to));
}

absl::Status MakeDirectory(rocksdb::Env* env, const std::string& path) {
  return FromRocksDb(env->CreateDirIfMissing(path), absl::StrCat("making ", path));
}

absl::StatusOr<HeldDirectory> MakeAndHold(rocksdb::Env* env, const HeldDirectory& parent,
                                          const std::string& name) {
  if (absl::Status status = MakeDirectory(env, parent.path() + "/" + name); !status.ok()) return status;
  HeldDirectory held = parent.Child(name);
  if (!held.valid()) return ErrnoStatus(errno, "opening", held.name());
  return held;
}

absl::Status LinkReceived(rocksdb::Env* env, FileSnapshotSink* sink, const std::string& database) {
  absl::Status status = sink->Finish();
  if (status.ok()) status = MakeDirectory(env, database);
  for (size_t i = 0; status.ok() && i < sink->manifest().files.size(); ++i)
    status = LinkOrCopy(env, sink->PathOf(i), database + "/" + sink->manifest().files[i].name);
  return status.ok() ? SyncDirectory(env, database) : status;
}

void RemoveNow(rocksdb::Env* env, const std::string& path) {
  std::vector<std::string> children;
  env->GetChildren(path, &children).PermitUncheckedError();
  for (const std::string& child : children) {
    if (child == "." || child == "..") continue;
    bool is_directory = false;
    if (env->IsDirectory(path + "/" + child, &is_directory).ok() && is_directory) {
      RemoveNow(env, path + "/" + child);
    } else {
      env->DeleteFile(path + "/" + child).PermitUncheckedError();
    }
  }
  env->DeleteDir(path).PermitUncheckedError();
}

}  // namespace

absl::StatusOr<std::unique_ptr<RocksDbStateKeeper>> RocksDbStateKeeper::Open(
    const std::string& directory, bool create, RocksDbStateKeeperOptions options) {
  std::unique_ptr<RocksDbStateKeeper> keeper(new RocksDbStateKeeper(std::move(options)));
  keeper->newest_directory_ = NumberOf(directory);
  RemoveNow(keeper->env(), keeper->PathOf("snapshots"));
  const absl::StatusOr<HeldDirectory> held = MakeAndHold(keeper->env(), keeper->options_.data_dir, directory);
  if (!held.ok()) return held.status();
  absl::StatusOr<std::unique_ptr<Opened>> opened = keeper->OpenState(directory, *held, create);
  if (!opened.ok()) return opened.status();
  keeper->current_ = *std::move(opened);
  keeper->worker_.Post([] { setpriority(PRIO_PROCESS, 0, kWorkerNice); });  // of this thread alone, on Linux
  return keeper;
}

RocksDbStateKeeper::RocksDbStateKeeper(RocksDbStateKeeperOptions options)
    : options_(std::move(options)),
      remover_(
          std::make_shared<DirectoryRemover>(options_.data_dir, env(), options_.removed_bytes_per_second)) {}

RocksDbStateKeeper::~RocksDbStateKeeper() {
  alive_.reset();
  // The worker may be reading through the whole state, or what was received of one.
  ending_ = true;
  ++receiving_->newest;
  worker_.Stop();
}

rocksdb::Env* RocksDbStateKeeper::env() const {
  return options_.engine.env != nullptr ? options_.engine.env : DefaultEnv();
}

// Skips a name that is taken, because somebody may have moved another member's parts into the directory.
std::string RocksDbStateKeeper::NextDirectory() {
  for (;;) {
    std::string directory = absl::StrCat("state.", ++newest_directory_);
    if (!env()->FileExists(PathOf(directory)).ok()) return directory;
  }
}

absl::StatusOr<std::unique_ptr<RocksDbStateKeeper::Opened>> RocksDbStateKeeper::OpenState(
    const std::string& name, const HeldDirectory& directory, bool create) const {
  auto opened = std::make_unique<Opened>();
  opened->name = name;
  opened->directory = directory;
  for (const auto& [part, held] : {std::pair("db", &opened->database), std::pair("index", &opened->index)}) {
    absl::StatusOr<HeldDirectory> made = MakeAndHold(env(), directory, part);
    if (!made.ok()) return made.status();
    *held = *std::move(made);
  }
  RocksDbStateEngineOptions engine_options = options_.engine;
  engine_options.path = opened->database.path();
  engine_options.create = create;
  absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> engine =
      RocksDbStateEngine::Open(std::move(engine_options));
  if (!engine.ok()) return engine.status();
  opened->engine = *std::move(engine);
  absl::StatusOr<std::unique_ptr<FileBlobStore>> blobs = FileBlobStore::Open(opened->index.path());
  if (!blobs.ok()) return blobs.status();
  opened->blobs = *std::move(blobs);
  absl::StatusOr<std::unique_ptr<Store>> store = Store::Open(
      options_.store, opened->engine.get(), opened->blobs.get(), opened->offloads.Counting(options_.offload));
  if (!store.ok()) return store.status();
  opened->store = *std::move(store);
  // Before any log may name it.
  absl::Status status = SyncDirectory(env(), directory.path());
  if (status.ok()) status = SyncDirectory(env(), options_.data_dir.path());
  if (!status.ok()) return status;
  return opened;
}

void RocksDbStateKeeper::UseEngine(std::function<void(const RocksDbStateEngine&)> work,
                                   absl::AnyInvocable<void()> done) {
  current_->offloads.Counting(options_.offload)(
      [work = std::move(work), engine = current_->engine.get()] { work(*engine); }, std::move(done));
}

// --- Taking ---

void RocksDbStateKeeper::TakeSnapshot(Taken done) {
  // Those who ask while one is being taken get the next: that one may be older than their call.
  waiting_.push_back(std::move(done));
  if (!taking_) StartTaking();
}

void RocksDbStateKeeper::StartTaking() {
  taking_ = true;
  callers_ = std::exchange(waiting_, {});
  // The engine is closed on the same thread, later. A loop that has ended drops what is posted there and
  // then.
  worker_.Post([this, alive = std::weak_ptr<bool>(alive_), engine = current_->engine.get(),
                id = options_.new_snapshot_id()] {
    options_.engine.post([this, alive, taken = Copy(*engine, id)] {
      if (alive.expired()) return;
      taking_ = false;
      std::vector<Taken> callers = std::exchange(callers_, {});
      if (!waiting_.empty()) StartTaking();
      for (Taken& done : callers) {
        done(taken);
        if (alive.expired()) return;
      }
    });
  });
}

absl::StatusOr<std::shared_ptr<SnapshotSource>> RocksDbStateKeeper::Copy(const RocksDbStateEngine& engine,
                                                                         uint64_t id) {
  const std::string parent = PathOf("snapshots");
  const std::string directory = absl::StrCat(parent, "/", absl::Hex(id, absl::kZeroPad16));
  absl::Status status = MakeDirectory(env(), parent);
  if (status.ok()) status = engine.CopyTo(directory);
  SnapshotManifest manifest;
  manifest.id = id;
  if (status.ok()) {
    RocksDbStateEngineOptions copy_options;
    copy_options.path = directory;
    copy_options.env = options_.engine.env;
    copy_options.post = options_.engine.post;
    copy_options.block_cache_bytes = 1 << 20;
    copy_options.read_only = true;
    const absl::StatusOr<std::unique_ptr<RocksDbStateEngine>> copy =
        RocksDbStateEngine::Open(std::move(copy_options));
    status = copy.ok() ? DescribeState(**copy, &manifest) : copy.status();
  }
  if (status.ok()) {
    absl::StatusOr<std::vector<SnapshotFile>> files = DescribeFiles(env(), directory, &checksums_, ending_);
    status = files.status();
    if (status.ok()) manifest.files = *std::move(files);
  }
  if (!status.ok()) {
    RemoveNow(env(), directory);
    return status;
  }
  return std::make_shared<FileSnapshotSource>(std::move(manifest), directory, env(), remover_);
}

// --- Receiving ---

void RocksDbStateKeeper::Receive(const SnapshotManifest& manifest, Began done) {
  const uint64_t number = ++receiving_->newest;
  worker_.Post(
      [this, alive = std::weak_ptr<bool>(alive_), manifest, number, done = std::move(done)]() mutable {
        absl::StatusOr<std::shared_ptr<SnapshotSink>> sink =
            FileSnapshotSink::Open(manifest, PathOf("received"), env(), receiving_, number);
        options_.engine.post([alive, sink = std::move(sink), done = std::move(done)]() mutable {
          if (!alive.expired()) done(std::move(sink));
        });
      });
}

void RocksDbStateKeeper::Load(std::shared_ptr<SnapshotSink> sink, Loaded done) {
  DropLoaded();
  worker_.Post([this, alive = std::weak_ptr<bool>(alive_), load = loads_,
                sink = std::static_pointer_cast<FileSnapshotSink>(std::move(sink)),
                done = std::move(done)]() mutable {
    const std::string directory = NextDirectory();
    absl::StatusOr<std::unique_ptr<Opened>> opened = OpenReceived(sink.get(), directory);
    options_.engine.post(
        [this, alive, load, directory, opened = std::move(opened), done = std::move(done)]() mutable {
          if (alive.expired()) return;
          if (!opened.ok()) {
            done(opened.status());
          } else if (load != loads_) {
            Close(*std::move(opened));
            done(absl::AbortedError("another snapshot took its place"));
          } else {
            loaded_ = *std::move(opened);
            done(directory);
          }
        });
  });
}

absl::StatusOr<std::unique_ptr<RocksDbStateKeeper::Opened>> RocksDbStateKeeper::OpenReceived(
    FileSnapshotSink* sink, const std::string& name) {
  const absl::StatusOr<HeldDirectory> directory = MakeAndHold(env(), options_.data_dir, name);
  if (!directory.ok()) return directory.status();
  absl::Status status = LinkReceived(env(), sink, directory->path() + "/db");
  if (status.ok()) {
    absl::StatusOr<std::unique_ptr<Opened>> opened = OpenState(name, *directory, /*create=*/false);
    status = opened.ok() ? CheckLoaded(*(*opened)->store, sink->manifest()) : opened.status();
    if (status.ok()) return opened;
  }
  RemoveNow(env(), directory->path());
  env()->DeleteDir(PathOf(name)).PermitUncheckedError();
  return status;
}

void RocksDbStateKeeper::Switch() {
  CAIRN_CHECK(loaded_ != nullptr) << "no snapshot was loaded";
  ++receiving_->newest;
  Close(std::exchange(current_, std::move(loaded_)));
  worker_.Post([this] {
    checksums_.clear();
    RemoveNow(env(), PathOf("received"));  // links for the most part
  });
}

void RocksDbStateKeeper::DropLoaded() {
  ++loads_;
  if (loaded_ != nullptr) Close(std::move(loaded_));
}

// Out of the way first: it may be large, and another snapshot may come meanwhile.
void RocksDbStateKeeper::DropReceived() {
  worker_.Post([this, number = ++receiving_->newest] {
    const std::string aside = absl::StrCat(PathOf("snapshots"), "/received-", number);
    if (MakeDirectory(env(), PathOf("snapshots")).ok() && env()->RenameFile(PathOf("received"), aside).ok()) {
      remover_->Remove(aside);
    }
  });
}

// In a later turn, when those who were told to end have, and behind what other threads do with it.
void RocksDbStateKeeper::Close(std::unique_ptr<Opened> opened) {
  opened->store->SetOnBackgroundWork(nullptr);
  opened->store->SetOnPhysicallyCompacted(nullptr);
  options_.engine.post([this, alive = std::weak_ptr<bool>(alive_), opened = std::move(opened)]() mutable {
    const OffloadCounter offloads = opened->offloads;
    offloads.WhenIdle([this, alive, opened = std::move(opened)]() mutable {
      if (alive.expired()) return;
      opened->engine->Detach();
      worker_.Post([this, opened = std::move(opened)]() mutable {
        HeldDirectory directory = opened->directory;
        std::string path = PathOf(opened->name);
        opened.reset();
        remover_->Remove(std::move(directory), std::move(path));
      });
    });
  });
}

}  // namespace cairn::storage
