#include "server/api/admin/sample_history.h"

#include <utility>
#include <vector>

#include "absl/time/clock.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kFirstSampleAfter = absl::Seconds(1);
constexpr absl::Duration kSampleInterval = absl::Seconds(10);
constexpr size_t kKeptSamples = 360;

std::vector<double> BoundsMs(const DurationHistogram&) {
  std::vector<double> bounds(DurationHistogram::kBounds);
  for (size_t i = 0; i < bounds.size(); ++i)
    bounds[i] = absl::ToDoubleMilliseconds(DurationHistogram::Bound(i));
  return bounds;
}

std::vector<double> BoundsMs(const rpc::CallTimes&) {
  std::vector<double> bounds(rpc::CallTimes::kBoundsUs.size());
  for (size_t i = 0; i < bounds.size(); ++i)
    bounds[i] = static_cast<double>(rpc::CallTimes::kBoundsUs[i]) / 1000;
  return bounds;
}

// Estimates a quantile of the durations that `now` has and `before` lacks. It interpolates within a bucket.
template <typename Histogram>
double QuantileMs(const Histogram& before, const Histogram& now, double quantile) {
  if (now.count() == before.count()) return 0;
  double rank = quantile * static_cast<double>(now.count() - before.count());
  const std::vector<double> bounds = BoundsMs(now);
  double lower = 0;
  for (size_t i = 0; i < bounds.size(); ++i) {
    const auto in_bucket = static_cast<double>(now.in_bucket(i) - before.in_bucket(i));
    if (in_bucket > 0 && rank <= in_bucket) return lower + (bounds[i] - lower) * (rank / in_bucket);
    rank -= in_bucket;
    lower = bounds[i];
  }
  return lower;
}

}  // namespace

SampleHistory::SampleHistory(Loop& loop, const DurationHistogram& syncs,
                             std::function<RequestTotals()> requests, std::string data_dir)
    : loop_(loop),
      syncs_(syncs),
      requests_(std::move(requests)),
      data_dir_(std::move(data_dir)),
      disk_(ReadDiskSpace(data_dir_)),
      sampled_at_(loop.Now()) {
  ScheduleSample(kFirstSampleAfter);
}

void SampleHistory::AddSamplesAfter(int64_t unix_ms, v1::MemberOverview* member) const {
  for (const v1::MemberSample& sample : samples_) {
    if (sample.unix_ms() > unix_ms) *member->add_samples() = sample;
  }
}

void SampleHistory::ScheduleSample(absl::Duration delay) {
  struct Reading {
    ProcessStats process;
    std::optional<DiskSpace> disk;
  };
  timer_ = loop_.After(delay, [this] {
    const auto reading = std::make_shared<Reading>();
    loop_.Offload(
        [reading, path = data_dir_] {
          *reading = {ReadProcessStats().value_or(ProcessStats()), ReadDiskSpace(path)};
        },
        [reading, weak = weak_from_this()] {
          const std::shared_ptr<SampleHistory> self = weak.lock();
          if (self == nullptr) return;
          self->disk_ = reading->disk;
          self->AddSample(reading->process.resident_bytes);
          self->ScheduleSample(kSampleInterval);
        });
  });
}

void SampleHistory::AddSample(uint64_t memory_bytes) {
  const absl::Duration now = loop_.Now();
  const RequestTotals requests = requests_();
  if (samples_.size() == kKeptSamples) samples_.pop_front();
  v1::MemberSample& sample = samples_.emplace_back();
  sample.set_unix_ms(absl::ToUnixMillis(absl::Now()));
  sample.set_requests_per_s(static_cast<double>(requests.count - sampled_requests_.count) /
                            absl::ToDoubleSeconds(now - sampled_at_));
  sample.set_write_p50_ms(QuantileMs(sampled_syncs_, syncs_, 0.5));
  sample.set_write_p99_ms(QuantileMs(sampled_syncs_, syncs_, 0.99));
  sample.set_request_p50_ms(QuantileMs(sampled_requests_.times, requests.times, 0.5));
  sample.set_request_p99_ms(QuantileMs(sampled_requests_.times, requests.times, 0.99));
  sample.set_memory_bytes(memory_bytes);
  sampled_at_ = now;
  sampled_requests_ = requests;
  sampled_syncs_ = syncs_;
}

}  // namespace cairn::server
