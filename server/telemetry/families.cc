#include "server/telemetry/families.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "prometheus/text_serializer.h"

namespace cairn::server {

prometheus::ClientMetric& MetricFamilies::Metric(prometheus::MetricType type, const std::string& name,
                                                 const std::string& help, MetricLabels labels) {
  // A scrape must list each family once, also if its samples were not added in a row.
  const auto known = std::find_if(families_.rbegin(), families_.rend(),
                                  [&name](const prometheus::MetricFamily& one) { return one.name == name; });
  const bool is_new = known == families_.rend();
  if (is_new) families_.push_back({name, help, type, {}});
  prometheus::ClientMetric& metric = (is_new ? families_.back() : *known).metric.emplace_back();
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
