// Looks every second for files that another program has removed from the data directory.
//
// The log store replaces a write-ahead log by itself. For any other file, the member stops storing entries
// until the file is back. It keeps running, because it may hold the last readable copy of the data.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_FILE_WATCH_H_
#define CAIRN_SERVER_FILE_WATCH_H_

#include <memory>
#include <optional>
#include <string>

#include "common/lifetime.h"
#include "proto/cairn/v1/admin.pb.h"
#include "server/core/kernel/kernel.h"
#include "server/telemetry/log.h"
#include "server/telemetry/log_limiter.h"
#include "storage/disk/member_storage.h"

namespace cairn::server {

class FileWatch {
 public:
  FileWatch(Kernel& kernel, storage::MemberStorage& storage, Logger& log)
      : kernel_(kernel), storage_(storage), log_(log) {
    Look();
  }

  void OnWalReplaced(const std::string& path);
  std::optional<v1::Finding> Judge() const;

 private:
  void LookLater();
  void Look();
  void OnLooked(const std::string& lost);

  Kernel& kernel_;
  storage::MemberStorage& storage_;
  Logger& log_;
  std::string lost_;
  std::string replaced_;
  absl::Duration replaced_at_ = -absl::InfiniteDuration();
  LogLimiter lines_;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_FILE_WATCH_H_
