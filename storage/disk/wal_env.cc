#include "storage/disk/wal_env.h"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <map>
#include <mutex>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "common/file.h"
#include "rocksdb/file_system.h"
#include "storage/disk/lost_files.h"

namespace cairn::storage {

namespace {

struct WatchedWal {
  explicit WatchedWal(std::string name) : path(std::move(name)), first(SightFile(path)) {}

  bool IsLost() {
    if (first.has_value() && IsFileLostSince(path, {first->inode, bytes})) was_lost = true;
    return was_lost;
  }

  const std::string path;
  const std::optional<FileSighting> first;
  std::atomic<uint64_t> bytes = 0;
  std::atomic<bool> was_lost = false;
};

// Finds a file that was emptied between a look at its size and the next write. It then begins with zeros.
bool LacksFirstRecord(const std::string& path) {
  const FileDescriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  uint64_t header = 0;
  return file.valid() && pread(file.get(), &header, sizeof header, 0) >= 0 && header == 0;
}

class WalWithoutIdleSyncs final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  WalWithoutIdleSyncs(std::unique_ptr<rocksdb::FSWritableFile> file, std::shared_ptr<WatchedWal> watched)
      : FSWritableFileOwnerWrapper(std::move(file)), watched_(std::move(watched)) {}

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    watched_->IsLost();  // Look first, because the write gives a shortened file its size again.
    rocksdb::IOStatus status = target()->Append(data, options, debug);
    if (status.ok()) watched_->bytes += data.size();
    needs_sync_ = true;
    return status;
  }

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           const rocksdb::DataVerificationInfo& /*info*/,
                           rocksdb::IODebugContext* debug) override {
    return Append(data, options, debug);
  }

  // RocksDB never runs two syncs of one file at once.
  rocksdb::IOStatus Sync(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    if (!needs_sync_.exchange(false)) return rocksdb::IOStatus::OK();
    rocksdb::IOStatus status = target()->Sync(options, debug);
    if (!status.ok()) needs_sync_ = true;
    return status;
  }

 private:
  const std::shared_ptr<WatchedWal> watched_;
  std::atomic<bool> needs_sync_ = true;
};

// Only a follower that is far behind reads the log's tables. In the page cache they would displace the
// state's.
class UncachedTable final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  rocksdb::IOStatus Close(const rocksdb::IOOptions& options, rocksdb::IODebugContext* debug) override {
    target()->InvalidateCache(0, 0).PermitUncheckedError();
    return target()->Close(options, debug);
  }
};

}  // namespace

class WalEnv::Files final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "WalFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (!path.ends_with(".log")) {
      rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
      if (status.ok() && path.ends_with(".sst")) *file = std::make_unique<UncachedTable>(std::move(*file));
      return status;
    }
    constexpr std::chrono::milliseconds kPause{50};
    for (bool told = false;; told = true) {
      rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
      if (status.ok()) *file = std::make_unique<WalWithoutIdleSyncs>(std::move(*file), Watch(path));
      if (!status.IsNoSpace()) return status;
      std::unique_lock lock(mutex_);
      if (on_full_ == nullptr) return status;
      if (!told) on_full_(status);
      changed_.wait_for(lock, kPause);
    }
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    Forget(path);
    return target()->DeleteFile(path, options, debug);
  }

  void Forget(const std::string& path) {
    const std::lock_guard lock(mutex_);
    wals_.erase(path);
  }

  std::string FindLost() {
    const std::lock_guard lock(mutex_);
    for (const auto& [path, wal] : wals_) {
      if (wal->IsLost()) return path;
    }
    return "";
  }

  // Reads without the lock, so that no sync waits for it.
  void MarkEmptied() {
    std::unique_lock lock(mutex_);
    const auto wals = wals_;
    lock.unlock();
    for (const auto& [path, wal] : wals) {
      if (wal->bytes != 0 && LacksFirstRecord(path)) wal->was_lost = true;
    }
  }

  void SetOnFull(OnFull on_full) {
    const std::lock_guard lock(mutex_);
    on_full_ = std::move(on_full);
    changed_.notify_all();
  }

 private:
  std::shared_ptr<WatchedWal> Watch(const std::string& path) {
    const std::lock_guard lock(mutex_);
    return wals_[path] = std::make_shared<WatchedWal>(path);
  }

  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<WatchedWal>> wals_ ABSL_GUARDED_BY(mutex_);
  std::condition_variable changed_;
  OnFull on_full_ ABSL_GUARDED_BY(mutex_);  // null: nobody waits
};

WalEnv::WalEnv(rocksdb::Env* base)
    : EnvWrapper(base), files_(std::make_shared<Files>(base->GetFileSystem())) {
  file_system_ = files_;
  system_clock_ = base->GetSystemClock();
}

void WalEnv::BeginWaiting(OnFull on_full) { files_->SetOnFull(std::move(on_full)); }

std::string WalEnv::FindLostWal(bool reads_files) {
  if (reads_files) files_->MarkEmptied();
  return files_->FindLost();
}

void WalEnv::ForgetWal(const std::string& path) { files_->Forget(path); }

void WalEnv::EndWaiting() { files_->SetOnFull(nullptr); }

}  // namespace cairn::storage
