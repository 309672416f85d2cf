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

namespace cairn::server {

class SampleHistory : public std::enable_shared_from_this<SampleHistory> {
 public:
  // `loop` and `syncs` must outlive this object, and a shared_ptr must own it. `requests` counts since the
  // start.
  SampleHistory(Loop& loop, const DurationHistogram& syncs, std::function<uint64_t()> requests,
                std::string data_dir);

  void AddSamplesAfter(int64_t unix_ms, v1::MemberOverview* member) const;
  // Returns the disk space that the last sample measured on the data directory's volume.
  const std::optional<DiskSpace>& disk() const { return disk_; }

 private:
  void ScheduleSample(absl::Duration delay);
  void AddSample(uint64_t memory_bytes);

  Loop& loop_;
  const DurationHistogram& syncs_;
  const std::function<uint64_t()> requests_;
  const std::string data_dir_;
  std::optional<DiskSpace> disk_;
  std::deque<v1::MemberSample> samples_;
  std::unique_ptr<Timer> timer_;

  // The values at the last sample.
  absl::Duration sampled_at_;
  uint64_t sampled_requests_ = 0;
  DurationHistogram sampled_syncs_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ADMIN_SAMPLE_HISTORY_H_
