// One hour of a member's load, in memory. A timer reads counters that the member keeps anyway, so requests
// pay nothing.
//
// Thread safety: the core loop's thread. Files are read on a worker thread.
#ifndef CAIRN_SERVER_API_ADMIN_SAMPLE_HISTORY_H_
#define CAIRN_SERVER_API_ADMIN_SAMPLE_HISTORY_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "proto/cairn/v1/overview.pb.h"
#include "server/api/metrics/process_stats.h"
#include "server/loop/ports.h"
#include "server/telemetry/histogram.h"
#include "server/wire/rpc/call_times.h"

namespace cairn::server {

// A member's requests over gRPC and HTTP since its start.
struct RequestTotals {
  uint64_t count = 0;
  rpc::CallTimes times = {};
};

class SampleHistory : public std::enable_shared_from_this<SampleHistory> {
 public:
  // `loop` and `syncs` must outlive this object, and a shared_ptr must own it.
  SampleHistory(Loop& loop, const DurationHistogram& syncs, std::function<RequestTotals()> requests,
                std::string data_dir);

  void AddSamplesAfter(int64_t unix_ms, v1::MemberOverview* member) const;
  // Returns the disk space that the last sample measured on the data directory's volume.
  const std::optional<DiskSpace>& disk() const { return disk_; }

 private:
  void ScheduleSample(absl::Duration delay);
  void AddSample(uint64_t memory_bytes);

  Loop& loop_;
  const DurationHistogram& syncs_;
  const std::function<RequestTotals()> requests_;
  const std::string data_dir_;
  std::optional<DiskSpace> disk_;
  std::deque<v1::MemberSample> samples_;
  std::unique_ptr<Timer> timer_;

  // The values at the last sample.
  absl::Duration sampled_at_;
  RequestTotals sampled_requests_;
  DurationHistogram sampled_syncs_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_SAMPLE_HISTORY_H_
