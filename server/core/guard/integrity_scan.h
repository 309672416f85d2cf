// Reads the stored state once a day, slowly, and verifies it: checksums of every event as it lies in the
// engine, its small tables, then HashKV over what the index says can be read, which finds events that are
// missing, then the Raft log. It finds what rotted at rest; that all members applied the same is what the
// hash chain shows. A member that finds damage is rebuilt from the others (Kernel::ReportDamage); where it is
// in the log, the log is cut (Kernel::CheckLog).
//
// Thread safety: the core loop's thread; disk reads happen off it.
#ifndef CAIRN_SERVER_CORE_GUARD_INTEGRITY_SCAN_H_
#define CAIRN_SERVER_CORE_GUARD_INTEGRITY_SCAN_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "common/lifetime.h"
#include "server/core/kernel/member_kernel.h"
#include "server/loop/ports.h"
#include "server/telemetry/log.h"

namespace cairn::server {

struct IntegrityScanOptions {
  absl::Duration first_after = absl::Hours(1);  // also after damage, and after the state was replaced
  absl::Duration interval = absl::Hours(24);    // from the end of one pass to the beginning of the next
  size_t step_bytes = 256 << 10;
  absl::Duration step_interval = absl::Milliseconds(250);  // so 1 MiB/s at most
};

class IntegrityScan {
 public:
  IntegrityScan(IntegrityScanOptions options, MemberKernel& kernel, Logger& log)
      : options_(std::move(options)), kernel_(kernel), log_(log) {}
  IntegrityScan(const IntegrityScan&) = delete;
  IntegrityScan& operator=(const IntegrityScan&) = delete;

  void Start() { After(options_.first_after, &IntegrityScan::BeginPass); }
  // From time to time: sees when the state has been replaced; what was found in the one before is then past.
  void Tick();
  const ScanReport& report() const { return report_; }
  std::optional<std::string> Problem() const;

 private:
  void After(absl::Duration delay, void (IntegrityScan::*step)());
  void BeginPass();
  void Step();
  void OnChecked(const storage::CheckedEvents& found);
  void Hash();
  void CheckLog();
  void OnLogChecked(const storage::CheckedEntries& found);
  void EndPass(const absl::Status& status);

  const IntegrityScanOptions options_;
  MemberKernel& kernel_;
  Logger& log_;
  ScanReport report_;
  // The pass under way.
  storage::EventPosition next_;
  uint64_t events_ = 0;
  uint64_t bytes_ = 0;
  raft::LogIndex next_entry_;
  uint64_t log_entries_ = 0;
  uint64_t awaited_ = 0;  // the number of the look whose answer counts
  uint64_t snapshots_installed_ = 0;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_GUARD_INTEGRITY_SCAN_H_
