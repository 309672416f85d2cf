#include "common/balance/outlier.h"

#include <algorithm>
#include <cmath>
#include <utility>

namespace cairn::balance {

void OutlierDetector::Keep(absl::Span<const std::string> ids, absl::Duration now) {
  Endpoints kept;
  ejected_ = 0;
  for (const std::string& id : ids) {
    const auto known = endpoints_.find(id);
    Endpoint endpoint = known != endpoints_.end() ? known->second : Endpoint{};
    if (kept.emplace(id, endpoint).second && endpoint.ejected) ++ejected_;
  }
  endpoints_ = std::move(kept);
  if (endpoints_.empty()) {
    interval_end_ = absl::InfiniteDuration();
  } else if (interval_end_ == absl::InfiniteDuration()) {
    interval_end_ = now + options_.interval;
  }
}

OutlierDetector::Endpoint* OutlierDetector::Find(std::string_view id) {
  const auto found = endpoints_.find(id);
  return found == endpoints_.end() ? nullptr : &found->second;
}

bool OutlierDetector::Report(std::string_view id, bool success, absl::Duration now) {
  return Report(Find(id), success, now);
}

bool OutlierDetector::Report(Endpoint* endpoint, bool success, absl::Duration now) {
  if (endpoint == nullptr || endpoint->ejected) return false;  // a request from before
  ++(success ? endpoint->succeeded : endpoint->failed);
  endpoint->failures_in_a_row = success ? 0 : endpoint->failures_in_a_row + 1;
  if (options_.consecutive_failures == 0 || endpoint->failures_in_a_row < options_.consecutive_failures)
    return false;
  if (!MayEject()) return false;
  Eject(*endpoint, now);
  return true;
}

bool OutlierDetector::Advance(absl::Duration now) {
  bool changed = false;
  for (auto& [id, endpoint] : endpoints_) {
    if (!endpoint.ejected || now < endpoint.until) continue;
    endpoint.ejected = false;
    endpoint.failures_in_a_row = 0;
    --ejected_;
    changed = true;
  }
  if (now < interval_end_) return changed;
  interval_end_ = now + options_.interval;
  for (auto& [id, endpoint] : endpoints_) {
    if (endpoint.used_all_interval && endpoint.multiplier > 0) --endpoint.multiplier;
  }
  changed |= CompareSuccessRates(now);
  for (auto& [id, endpoint] : endpoints_) {
    endpoint.succeeded = endpoint.failed = 0;
    endpoint.used_all_interval = !endpoint.ejected;
  }
  return changed;
}

absl::Duration OutlierDetector::next_change() const {
  absl::Duration next = interval_end_;
  for (const auto& [id, endpoint] : endpoints_) {
    if (endpoint.ejected) next = std::min(next, endpoint.until);
  }
  return next;
}

bool OutlierDetector::ejected(std::string_view id) const {
  const auto found = endpoints_.find(id);
  return found != endpoints_.end() && found->second.ejected;
}

bool OutlierDetector::MayEject() const {
  const double most = options_.largest_share * static_cast<double>(endpoints_.size());
  const size_t limit = std::max<size_t>(static_cast<size_t>(most), 1);
  return ejected_ < std::min(limit, endpoints_.size() - 1);
}

void OutlierDetector::Eject(Endpoint& endpoint, absl::Duration now) {
  // Beyond this the time is at its limit, whatever the options.
  constexpr uint32_t kGreatestMultiplier = 1000;
  endpoint.multiplier = std::min(endpoint.multiplier + 1, kGreatestMultiplier);
  endpoint.until = now + std::min(options_.base_ejection * endpoint.multiplier,
                                  std::max(options_.longest_ejection, options_.base_ejection));
  endpoint.ejected = true;
  endpoint.used_all_interval = false;
  ++ejected_;
}

bool OutlierDetector::CompareSuccessRates(absl::Duration now) {
  if (options_.success_rate_requests == 0) return false;
  std::vector<std::pair<Endpoint*, double>> rates;
  double sum = 0;
  for (auto& [id, endpoint] : endpoints_) {
    const uint64_t requests = uint64_t{endpoint.succeeded} + endpoint.failed;
    if (endpoint.ejected || requests < options_.success_rate_requests) continue;
    const double rate = static_cast<double>(endpoint.succeeded) / static_cast<double>(requests);
    rates.emplace_back(&endpoint, rate);
    sum += rate;
  }
  if (rates.empty() || rates.size() < options_.success_rate_endpoints) return false;
  const double mean = sum / static_cast<double>(rates.size());
  double squares = 0;
  for (const auto& [endpoint, rate] : rates) squares += (rate - mean) * (rate - mean);
  const double deviation = std::sqrt(squares / static_cast<double>(rates.size()));
  const double threshold = mean - options_.success_rate_deviations * deviation;
  // The worst first: not all may fit.
  std::stable_sort(rates.begin(), rates.end(),
                   [](const auto& a, const auto& b) { return a.second < b.second; });
  bool changed = false;
  for (const auto& [endpoint, rate] : rates) {
    if (rate >= threshold || !MayEject()) break;
    Eject(*endpoint, now);
    changed = true;
  }
  return changed;
}

}  // namespace cairn::balance
