#include "storage/disk/patient_env.h"

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "rocksdb/file_system.h"

namespace cairn::storage {

class PatientEnv::Files final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "PatientFileSystem"; }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    constexpr std::chrono::milliseconds kPause{50};
    for (bool told = false;; told = true) {
      rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
      if (!status.IsNoSpace() || !path.ends_with(".log")) return status;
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

PatientEnv::PatientEnv(rocksdb::Env* base)
    : EnvWrapper(base), files_(std::make_shared<Files>(base->GetFileSystem())) {
  file_system_ = files_;
  system_clock_ = base->GetSystemClock();
}

void PatientEnv::BeginWaiting(OnFull on_full) { files_->SetOnFull(std::move(on_full)); }

void PatientEnv::EndWaiting() { files_->SetOnFull(nullptr); }

}  // namespace cairn::storage
