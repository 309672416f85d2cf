// Looks every second whether the member's next start would find its data.
//
// The log store replaces a lost write-ahead log by itself. If any other file is lost, or the data directory's
// path leads elsewhere, the member stops storing entries until that is undone. It keeps running, because it
// may hold the last readable copy of the data.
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
#include "server/core/kernel/write_holds.h"
#include "server/loop/ports.h"
#include "server/telemetry/families.h"
#include "server/telemetry/log.h"
#include "server/telemetry/log_limiter.h"
#include "storage/disk/member_storage.h"

namespace cairn::server {

class FileWatch {
 public:
  FileWatch(Kernel& kernel, MemberQueries& queries, storage::MemberStorage& storage, Logger& log)
      : kernel_(kernel), storage_(storage), log_(log), holds_(kernel, queries) {
    Look();
  }

  void OnWalReplaced(const std::string& path);
  WriteHolds& holds() { return holds_; }
  // Warns of a recent loss of a write-ahead log.
  std::optional<v1::Finding> Judge() const;
  void AddMetrics(MetricFamilies* out) const;
  // Blocks. True if another program has deleted or replaced a file of an open database.
  bool HasLostFile() const;

 private:
  struct Trouble {
    std::string path;        // of a lost file, or of a displaced directory; empty if all is well
    std::string opened_at;   // where that directory is now; empty for a lost file
    bool is_hidden = false;  // No path leads to that directory.

    bool is_displaced() const { return !opened_at.empty(); }
    std::string Text() const;
    std::string NextStep() const;
  };

  static Trouble FindDisplaced(const HeldDirectory& directory);
  void LookLater();
  void Look();
  void OnLooked(Trouble found);

  Kernel& kernel_;
  storage::MemberStorage& storage_;
  Logger& log_;
  Trouble trouble_;
  WriteHolds holds_;
  std::string replaced_;
  absl::Duration replaced_at_ = -absl::InfiniteDuration();
  LogLimiter lines_;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_FILE_WATCH_H_
