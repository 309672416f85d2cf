#include "client/cli/config/rollout_metrics.h"

#include <cmath>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/formats/yaml_reader.h"
#include "common/message_text.h"
#include "common/metric_text.h"

namespace cairn::client {
namespace {

constexpr size_t kMostMetricsFileBytes = 1 << 20;

v1::RolloutMetric ReadMetric(agent::YamlFile& file, const formats::Node& node) {
  agent::YamlSection section(file, node, "the metric " + QuotedInMessage(node.key));
  v1::RolloutMetric metric;
  metric.set_name(node.key);
  if (!IsMetricName(node.key)) section.Fail("a name has 1 to 64 letters, digits and any of _-.");
  const bool has_max = section.Has("max");
  const bool has_one_limit = has_max != section.Has("min");
  metric.set_for_s(static_cast<uint32_t>(absl::ToInt64Seconds(
      section.Time("for", absl::ZeroDuration(), absl::Seconds(1), absl::Hours(7 * 24)))));
  section.Has("query");
  section.RefuseOthers();
  metric.set_query(section.RequiredText("query"));
  if (!has_one_limit) section.Fail("give it either max or min");
  const char* const key = has_max ? "max" : "min";
  double limit = 0;
  if (!absl::SimpleAtod(section.Text(key), &limit) || !std::isfinite(limit))
    section.Fail(key, "write a plain number in the query's unit, such as 0.05");
  has_max ? metric.set_max(limit) : metric.set_min(limit);
  return metric;
}

}  // namespace

std::vector<v1::RolloutMetric> ReadMetrics(agent::YamlFile& file, const formats::Node& node) {
  std::vector<v1::RolloutMetric> metrics;
  if (!node.IsMap() || node.children.empty() || !node.children.front().IsMap()) {
    file.Fail(node, "metrics: write the name of each metric, with its query and its max or min below it");
    return metrics;
  }
  if (node.children.size() > kMostMetrics)
    file.Fail(node, absl::StrCat("metrics: a rollout has at most ", kMostMetrics));
  for (const formats::Node& each : node.children) metrics.push_back(ReadMetric(file, each));
  return metrics;
}

absl::StatusOr<std::vector<v1::RolloutMetric>> ReadMetricsFile(const std::string& path) {
  const absl::StatusOr<std::string> text = agent::ReadBounded(path, kMostMetricsFileBytes);
  if (!text.ok()) return text.status();
  if (text->size() > kMostMetricsFileBytes) return absl::InvalidArgumentError(path + " is larger than 1 MiB");
  const absl::StatusOr<formats::Node> root = formats::ReadYaml(*text);
  if (!root.ok()) return absl::InvalidArgumentError(absl::StrCat(path, ": ", root.status().message()));
  agent::YamlFile file(path);
  std::vector<v1::RolloutMetric> metrics = ReadMetrics(file, *root);
  if (!file.status().ok()) return file.status();
  return metrics;
}

}  // namespace cairn::client
