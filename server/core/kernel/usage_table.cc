#include "server/core/kernel/usage_table.h"

#include <algorithm>

#include "server/access/network.h"

namespace cairn::server {

UsageTable::UsageTable(Loop& loop, LimitsOf limits_of) : loop_(loop), limits_of_(std::move(limits_of)) {
  sampled_at_.fill(loop_.Now());
  TakeSample();
}

std::shared_ptr<Usage> UsageTable::RowOf(std::string_view user, std::string_view address, size_t max_rows) {
  std::pair<std::string, std::string> name(user, user.empty() ? NetworkOf(address) : "");
  if (const auto known = rows_.find(name); known != rows_.end()) return known->second.usage;
  const internal::UserLimits* limits = user.empty() || !limits_of_ ? nullptr : limits_of_(user);
  if (rows_.size() >= max_rows && limits == nullptr) name = {};
  Row& row = rows_[std::move(name)];
  SetLimits(row, limits);
  return row.usage;
}

void UsageTable::UpdateLimits() {
  for (auto& [name, row] : rows_) {
    if (!name.first.empty()) SetLimits(row, limits_of_(name.first));
  }
}

void UsageTable::SetLimits(Row& row, const internal::UserLimits* limits) {
  if (row.limiter == nullptr && limits == nullptr) return;
  if (row.limiter == nullptr) row.limiter = std::make_unique<UserLimiter>(loop_, *row.usage, limit_stats_);
  row.limiter->SetLimits(limits == nullptr ? internal::UserLimits() : *limits);
  if (limits == nullptr) row.limiter.reset();
}

void UsageTable::TakeSample() {
  for (auto next = rows_.begin(); next != rows_.end();) {
    Row& row = next->second;
    const bool is_unused = row.usage.use_count() == 1 && row.Now() == row.samples[oldest_];
    row.samples[oldest_] = row.Now();
    next = is_unused ? rows_.erase(next) : std::next(next);
  }
  sampled_at_[oldest_] = loop_.Now();
  oldest_ = (oldest_ + 1) % kSamples;
  timer_ = loop_.After(absl::Seconds(1), [this] { TakeSample(); });
}

std::vector<UsageTable::Rates> UsageTable::Active() const {
  const double seconds = std::max(1.0, absl::ToDoubleSeconds(loop_.Now() - sampled_at_[oldest_]));
  std::vector<Rates> active;
  for (const auto& [name, row] : rows_) {
    const Sample now = row.Now();
    const Sample& then = row.samples[oldest_];
    if (now == then && row.usage->watches + row.usage->connections + row.usage->leases == 0) continue;
    const auto rate = [&](uint64_t Sample::* counter) {
      return static_cast<double>(now.*counter - then.*counter) / seconds;
    };
    active.push_back({name.first, name.second, rate(&Sample::calls), rate(&Sample::written_bytes),
                      rate(&Sample::sent_bytes), rate(&Sample::reading_us) / 1e6, row.usage->watches,
                      row.usage->connections, row.usage->leases, rate(&Sample::over_limit),
                      row.limiter != nullptr && row.limiter->limits().report_only()});
  }
  return active;
}

}  // namespace cairn::server
