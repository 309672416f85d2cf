// Writes the kernel's audit entries to the member's log or to a file, and to the journal. Only the file and
// the list of recent events get ordinary reads and writes, which can be very many.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_AUDIT_AUDIT_LOG_H_
#define CAIRN_SERVER_SERVICES_AUDIT_AUDIT_LOG_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/cairn/v1/access.pb.h"
#include "server/core/kernel/member_kernel.h"
#include "server/services/audit/audit_file.h"
#include "server/services/journal/journal.h"
#include "server/telemetry/families.h"
#include "server/telemetry/log.h"
#include "server/telemetry/log_limiter.h"

namespace cairn::server {

class AuditLog {
 public:
  static constexpr size_t kMaxRecent = 1000;

  struct Options {
    std::string member_name;
    AuditScope scope;
    std::string file;  // empty: the member's log
  };

  AuditLog(MemberKernel& kernel, Journal& journal, Logger& log, Options options);
  ~AuditLog();
  AuditLog(const AuditLog&) = delete;
  AuditLog& operator=(const AuditLog&) = delete;

  // Opens the file, and starts to record.
  absl::Status Start();

  // The newest event comes first.
  const std::deque<v1::AuditEvent>& recent() const { return recent_; }
  // No event since this time has left recent().
  absl::Time complete_since() const;

  void AddMetrics(MetricFamilies* out) const;

 private:
  void Record(const AuditEntry& entry);
  void Remember(const v1::AuditEvent& event);
  void CountFlood();
  v1::AuditEvent EventOf(const AuditEntry& entry) const;
  void WriteToLog(const v1::AuditEvent& event);
  void WriteToFile(const v1::AuditEvent& event);

  MemberKernel& kernel_;
  Journal& journal_;
  Logger& log_;
  const Options options_;
  std::unique_ptr<AuditFile> file_;
  // Each kind has a limit of its own, so that a flood of refusals hides no failed login.
  LogLimiter refusals_;
  LogLimiter failed_logins_;
  std::deque<v1::AuditEvent> recent_;
  absl::Time forgotten_until_ = absl::UnixEpoch();
  uint64_t flood_ = 0;  // refusals beyond the limits that the journal has not counted yet
  std::unique_ptr<Timer> flood_timer_;
  uint64_t events_ = 0;
  uint64_t left_out_of_log_ = 0;
  absl::Duration warned_at_ = -absl::InfiniteDuration();
  uint64_t drops_warned_of_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_AUDIT_AUDIT_LOG_H_
