#include "storage/disk/gradual_delete.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <thread>
#include <utility>

#include "common/worker_pool.h"
#include "rocksdb/file_system.h"
#include "storage/disk/file_util.h"
#include "storage/disk/wal_reserve.h"

namespace cairn::storage {
namespace {

constexpr off_t kStepBytes = 1 << 20;
constexpr std::chrono::milliseconds kBetweenSteps{5};
// Each waiting file holds a descriptor, so a large disk needs a bound too.
constexpr uint64_t kMostWaitingFiles = 256;

std::atomic<uint64_t> coming_back{0};
std::atomic<uint64_t> waiting_files{0};

// The file has no name any more: when it is closed, or this process ends, the rest of it goes at once.
void GiveSpaceBack(const FileDescriptor& file, off_t bytes) {
  while (bytes > kStepBytes) {
    // To the end of a block: else the file system clears the rest of it, and the next sync waits until that
    // is written.
    const off_t left = (bytes - 1) / kStepBytes * kStepBytes;
    if (ftruncate(file.get(), left) != 0) break;
    coming_back -= static_cast<uint64_t>(bytes - left);
    bytes = left;
    struct statvfs volume{};
    const bool hurries =
        fstatvfs(file.get(), &volume) == 0 &&
        DeletionMustHurry(waiting_files, coming_back, uint64_t{volume.f_bavail} * volume.f_frsize);
    if (!hurries) std::this_thread::sleep_for(kBetweenSteps);
  }
  coming_back -= static_cast<uint64_t>(bytes);
  --waiting_files;
}

class GradualFileSystem : public rocksdb::FileSystemWrapper {
 public:
  GradualFileSystem() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "GradualFileSystem"; }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    if (DeleteGradually(path.c_str()) == 0) return rocksdb::IOStatus::OK();
    return target()->DeleteFile(path, options, debug);  // says why
  }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok() && path.ends_with(".log")) *file = WithReserve(std::move(*file));
    return status;
  }
};

}  // namespace

int DeleteGradually(const char* path) {
  FileDescriptor file(open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (unlink(path) != 0) return -1;
  struct stat left{};
  const bool is_large = file.valid() && fstat(file.get(), &left) == 0 && S_ISREG(left.st_mode) &&
                        left.st_nlink == 0 && left.st_size > kStepBytes;
  if (!is_large) return 0;
  static WorkerPool& worker = *new WorkerPool();  // the end of the process waits for nothing
  coming_back += static_cast<uint64_t>(left.st_size);
  ++waiting_files;
  worker.Post([file = std::move(file), bytes = left.st_size] { GiveSpaceBack(file, bytes); });
  return 0;
}

uint64_t SpaceComingBack() { return coming_back; }

bool DeletionMustHurry(uint64_t backlog_files, uint64_t backlog_bytes, uint64_t free_bytes) {
  return backlog_files > kMostWaitingFiles || backlog_bytes > free_bytes / 4;
}

rocksdb::Env* DefaultEnv() {
  static rocksdb::Env* const env = rocksdb::NewCompositeEnv(std::make_shared<GradualFileSystem>()).release();
  return env;
}

}  // namespace cairn::storage
