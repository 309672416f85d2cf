#include "common/doctor/usage.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <utility>

#include "absl/strings/str_format.h"

namespace cairn::doctor {
namespace {

using Order = v1::ListUsageRequest::Order;

struct LoadMeasure {
  double (v1::CallerUsage::*rate)() const;
  double busy;  // A cluster counts as busy from this rate on.
  double unit;
  const char* words;
};

constexpr double kBytesPerMib = 1 << 20;
constexpr std::array<LoadMeasure, 4> kLoadMeasures = {{
    {&v1::CallerUsage::calls_per_s, 2000, 1, "calls"},
    {&v1::CallerUsage::written_bytes_per_s, 8 * kBytesPerMib, kBytesPerMib, "MiB of writes"},
    {&v1::CallerUsage::sent_bytes_per_s, 64 * kBytesPerMib, kBytesPerMib, "MiB of answers and events"},
    {&v1::CallerUsage::reading, 0.5, 1e-3, "ms of reading ranges"},
}};

double LoadBy(const LoadMeasure& measure, const v1::CallerUsage& usage) {
  return (usage.*measure.rate)() / measure.busy;
}

const LoadMeasure& HighestMeasure(const v1::CallerUsage& usage) {
  return *std::ranges::max_element(kLoadMeasures, {},
                                   [&usage](const LoadMeasure& measure) { return LoadBy(measure, usage); });
}

double FigureOf(const v1::CallerUsage& usage, Order order) {
  switch (order) {
    case v1::ListUsageRequest::CALLS:
      return usage.calls_per_s();
    case v1::ListUsageRequest::WRITTEN:
      return usage.written_bytes_per_s();
    case v1::ListUsageRequest::SENT:
      return usage.sent_bytes_per_s();
    case v1::ListUsageRequest::READING:
      return usage.reading();
    case v1::ListUsageRequest::WATCHES:
      return usage.watches();
    case v1::ListUsageRequest::CONNECTIONS:
      return usage.connections();
    case v1::ListUsageRequest::LEASES:
      return usage.leases();
    case v1::ListUsageRequest::OVER_LIMIT:
      return usage.over_limit_per_s();
    default:
      return LoadBy(HighestMeasure(usage), usage);
  }
}

}  // namespace

void AddUsage(const v1::CallerUsage& part, v1::CallerUsage* sum) {
  sum->set_calls_per_s(sum->calls_per_s() + part.calls_per_s());
  sum->set_written_bytes_per_s(sum->written_bytes_per_s() + part.written_bytes_per_s());
  sum->set_sent_bytes_per_s(sum->sent_bytes_per_s() + part.sent_bytes_per_s());
  sum->set_reading(sum->reading() + part.reading());
  sum->set_watches(sum->watches() + part.watches());
  sum->set_connections(sum->connections() + part.connections());
  sum->set_leases(sum->leases() + part.leases());
  sum->set_over_limit_per_s(sum->over_limit_per_s() + part.over_limit_per_s());
}

v1::ListUsageResponse SumUsage(std::span<const v1::ListUsageResponse> parts, Order order, size_t limit) {
  v1::ListUsageResponse all;
  std::map<std::pair<std::string, std::string>, v1::CallerUsage> callers;
  for (const v1::ListUsageResponse& part : parts) {
    AddUsage(part.total(), all.mutable_total());
    for (const v1::CallerUsage& caller : part.callers()) {
      const auto [known, is_new] = callers.try_emplace({caller.user(), caller.address()}, caller);
      if (!is_new) AddUsage(caller, &known->second);
    }
  }
  std::multimap<double, const v1::CallerUsage*, std::greater<>> ranked;
  for (const auto& [name, caller] : callers) ranked.emplace(FigureOf(caller, order), &caller);
  for (auto next = ranked.begin(); next != ranked.end() && limit > 0; ++next, --limit)
    *all.add_callers() = *next->second;
  return all;
}

std::optional<v1::Finding> JudgeUsage(std::span<const v1::ListUsageResponse> members) {
  const v1::ListUsageResponse all = SumUsage(members, v1::ListUsageRequest::LOAD, 1);
  if (all.callers().empty()) return std::nullopt;
  const v1::CallerUsage& first = all.callers(0);
  const LoadMeasure& measure = HighestMeasure(first);
  const double total = (all.total().*measure.rate)();
  const double own = (first.*measure.rate)();
  if (total < measure.busy || own <= total / 2 || (first.user().empty() && first.address().empty()))
    return std::nullopt;
  v1::Finding finding;
  // A cluster with one large client is normal, so this is no warning.
  finding.set_severity(v1::Finding::NOTE);
  finding.set_check("load");
  finding.set_text(
      absl::StrFormat("%s causes %.0f %% of the cluster's %.0f %s a second",
                      first.user().empty() ? "address " + first.address() : "user " + first.user(),
                      100 * own / total, total / measure.unit, measure.words));
  finding.set_next_step(
      "if that is unexpected, run cairn top, and find the program; cairn user limit slows it down");
  return finding;
}

std::vector<v1::Finding> JudgeLimits(std::span<const v1::ListUsageResponse> members) {
  std::vector<v1::Finding> findings;
  const v1::ListUsageResponse all = SumUsage(members, v1::ListUsageRequest::OVER_LIMIT, /*limit=*/10);
  for (const v1::CallerUsage& caller : all.callers()) {
    v1::Finding& finding = findings.emplace_back();
    finding.set_severity(caller.report_only() ? v1::Finding::NOTE : v1::Finding::WARNING);
    finding.set_check("limits");
    finding.set_text(absl::StrFormat("the limits of user %s %s %.1f calls a second", caller.user(),
                                     caller.report_only() ? "would delay or refuse" : "delay or refuse",
                                     caller.over_limit_per_s()));
    finding.set_next_step("compare cairn top with cairn user limit; repair the program, or raise the limit");
  }
  return findings;
}

}  // namespace cairn::doctor
