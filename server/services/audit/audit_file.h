// Appends lines to a file on a thread of its own, and rotates the file by size.
//
// A slow or full disk drops lines and stops nothing. The file has whole lines only.
//
// Thread safety: one thread calls the methods.
// Survives a crash: the lines that were written. The file is not synced.
#ifndef CAIRN_SERVER_SERVICES_AUDIT_AUDIT_FILE_H_
#define CAIRN_SERVER_SERVICES_AUDIT_AUDIT_FILE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "common/worker_pool.h"

namespace cairn::server {

class AuditFile {
 public:
  struct Options {
    std::string path;
    uint64_t max_bytes = 100 << 20;
    int files = 10;  // `path`, and `path.1` and so on for the older ones
    size_t max_waiting_bytes = 8 << 20;
  };

  static absl::StatusOr<std::unique_ptr<AuditFile>> Open(Options options);
  // Writes the lines that wait.
  ~AuditFile();

  // `line` has no line feed.
  void Append(std::string_view line);
  uint64_t dropped() const { return dropped_; }

 private:
  explicit AuditFile(Options options) : options_(std::move(options)) {}

  // Sets errno if it fails.
  bool OpenFile();
  void WriteWaiting();
  void Write(std::string_view lines);
  void Rotate();

  const Options options_;
  std::atomic<uint64_t> dropped_ = 0;
  std::mutex mutex_;
  std::string waiting_ ABSL_GUARDED_BY(mutex_);
  // Only the writing thread uses these two.
  int file_ = -1;
  uint64_t size_ = 0;
  WorkerPool writer_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_AUDIT_AUDIT_FILE_H_
