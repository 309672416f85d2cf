#include "server/telemetry/families.h"

#include <limits>
#include <utility>

#include "prometheus/text_serializer.h"

namespace cairn::server {

prometheus::ClientMetric& MetricFamilies::Metric(prometheus::MetricType type, const std::string& name,
                                                 const std::string& help, MetricLabels labels) {
  if (families_.empty() || families_.back().name != name) families_.push_back({name, help, type, {}});
  prometheus::ClientMetric& metric = families_.back().metric.emplace_back();
  for (auto& [label, value] : labels) metric.label.push_back({std::move(label), std::move(value)});
  return metric;
}

void MetricFamilies::Histogram(const std::string& name, const std::string& help,
                               const DurationHistogram& histogram, MetricLabels labels) {
  prometheus::ClientMetric::Histogram& out =
      Metric(prometheus::MetricType::Histogram, name, help, std::move(labels)).histogram;
  out.sample_count = histogram.count();
  out.sample_sum = absl::ToDoubleSeconds(histogram.sum());
  uint64_t cumulative = 0;
  for (size_t i = 0; i < DurationHistogram::kBounds; ++i) {
    cumulative += histogram.in_bucket(i);
    out.bucket.push_back({cumulative, absl::ToDoubleSeconds(DurationHistogram::Bound(i))});
  }
  out.bucket.push_back({histogram.count(), std::numeric_limits<double>::infinity()});
}

std::string MetricFamilies::Text() const { return prometheus::TextSerializer().Serialize(families_); }

}  // namespace cairn::server
