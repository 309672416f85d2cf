#include "storage/disk/wal_env.h"

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "rocksdb/file_system.h"

namespace cairn::storage {

namespace {

class WalWithoutIdleSyncs final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->Append(data, options, debug);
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
  std::atomic<bool> needs_sync_ = true;
};

}  // namespace

class WalEnv::Files final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "WalFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    if (!path.ends_with(".log")) return target()->NewWritableFile(path, options, file, debug);
    constexpr std::chrono::milliseconds kPause{50};
    for (bool told = false;; told = true) {
      rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
      if (status.ok()) *file = std::make_unique<WalWithoutIdleSyncs>(std::move(*file));
      if (!status.IsNoSpace()) return status;
      std::unique_lock lock(mutex_);
      if (on_full_ == nullptr) return status;
      if (!told) on_full_(status);
      changed_.wait_for(lock, kPause);
    }
  }

  void SetOnFull(OnFull on_full) {
    const std::lock_guard lock(mutex_);
    on_full_ = std::move(on_full);
    changed_.notify_all();
  }

 private:
  std::mutex mutex_;
  std::condition_variable changed_;
  OnFull on_full_ ABSL_GUARDED_BY(mutex_);  // null: nobody waits
};

WalEnv::WalEnv(rocksdb::Env* base)
    : EnvWrapper(base), files_(std::make_shared<Files>(base->GetFileSystem())) {
  file_system_ = files_;
  system_clock_ = base->GetSystemClock();
}

void WalEnv::BeginWaiting(OnFull on_full) { files_->SetOnFull(std::move(on_full)); }

void WalEnv::EndWaiting() { files_->SetOnFull(nullptr); }

}  // namespace cairn::storage
