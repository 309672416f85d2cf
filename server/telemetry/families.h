// Metrics of one scrape, on their way into Prometheus' text format.
//
// Thread safety: none; made and used within one function.
#ifndef CAIRN_SERVER_TELEMETRY_FAMILIES_H_
#define CAIRN_SERVER_TELEMETRY_FAMILIES_H_

#include <concepts>
#include <string>
#include <utility>
#include <vector>

#include "prometheus/metric_family.h"
#include "server/telemetry/histogram.h"

namespace cairn::server {

using MetricLabels = std::vector<std::pair<std::string, std::string>>;

class MetricFamilies {
 public:
  // One after the other under the same name, with other labels, makes one family.
  template <typename Number>
    requires std::integral<Number> || std::floating_point<Number>
  void Counter(const std::string& name, const std::string& help, Number value, MetricLabels labels = {}) {
    Metric(prometheus::MetricType::Counter, name, help, std::move(labels)).counter.value =
        static_cast<double>(value);
  }
  template <typename Number>
    requires std::integral<Number> || std::floating_point<Number>
  void Gauge(const std::string& name, const std::string& help, Number value, MetricLabels labels = {}) {
    Metric(prometheus::MetricType::Gauge, name, help, std::move(labels)).gauge.value =
        static_cast<double>(value);
  }
  void Histogram(const std::string& name, const std::string& help, const DurationHistogram& histogram,
                 MetricLabels labels = {});
  void Histogram(const std::string& name, const std::string& help,
                 prometheus::ClientMetric::Histogram histogram, MetricLabels labels) {
    Metric(prometheus::MetricType::Histogram, name, help, std::move(labels)).histogram = std::move(histogram);
  }

  const std::vector<prometheus::MetricFamily>& families() const { return families_; }
  std::string Text() const;

 private:
  prometheus::ClientMetric& Metric(prometheus::MetricType type, const std::string& name,
                                   const std::string& help, MetricLabels labels);

  std::vector<prometheus::MetricFamily> families_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_TELEMETRY_FAMILIES_H_
