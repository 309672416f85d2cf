// The usage of each caller of this member, its rates, and the limiters of users.
//
// Thread safety: the core loop's thread.
// Survives a crash: nothing.
#ifndef CAIRN_SERVER_CORE_KERNEL_USAGE_TABLE_H_
#define CAIRN_SERVER_CORE_KERNEL_USAGE_TABLE_H_

#include <array>
#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "server/access/usage.h"
#include "server/core/kernel/user_limiter.h"
#include "server/loop/ports.h"

namespace cairn::server {

class UsageTable {
 public:
  // Further callers share one row without a name, and so also their turns. Users with limits never share it.
  static constexpr size_t kMaxRows = 10'000;

  // cairn.v1.CallerUsage explains the fields.
  struct Rates {
    std::string user;
    std::string address;
    double calls = 0;
    double written_bytes = 0;
    double sent_bytes = 0;
    double reading = 0;
    size_t watches = 0;
    size_t connections = 0;
    size_t leases = 0;
    double over_limit = 0;
    bool report_only = false;
  };
  // Returns null for a user without limits.
  using LimitsOf = std::function<const internal::UserLimits*(std::string_view user)>;

  explicit UsageTable(Loop& loop, LimitsOf limits_of = nullptr);

  // Reads the limits of all users again.
  void UpdateLimits();
  const LimitStats& limit_stats() const { return limit_stats_; }

  // `user` is empty without a login. The row stays while somebody holds the result.
  std::shared_ptr<Usage> Of(std::string_view user, std::string_view address) {
    return RowOf(user, address, kMaxRows);
  }
  // For the source of a datagram. Anybody can forge those, so they can fill only half of the table.
  std::shared_ptr<Usage> OfUnproven(std::string_view address) { return RowOf({}, address, kMaxRows / 2); }

  // Returns the callers that have called lately or hold anything.
  std::vector<Rates> Active() const;

 private:
  static constexpr size_t kSamples = 6;  // one each second

  struct Sample {
    uint64_t calls = 0;
    uint64_t written_bytes = 0;
    uint64_t sent_bytes = 0;
    uint64_t reading_us = 0;
    uint64_t over_limit = 0;
    bool operator==(const Sample&) const = default;
  };
  struct Row {
    Sample Now() const {
      return {usage->calls, usage->written_bytes, usage->sent_bytes, usage->reading_us, usage->over_limit};
    }

    std::shared_ptr<Usage> usage = std::make_shared<Usage>();
    std::array<Sample, kSamples> samples = {};
    std::unique_ptr<UserLimiter> limiter = nullptr;
  };

  std::shared_ptr<Usage> RowOf(std::string_view user, std::string_view address, size_t max_rows);
  void SetLimits(Row& row, const internal::UserLimits* limits);
  void TakeSample();

  Loop& loop_;
  const LimitsOf limits_of_;
  LimitStats limit_stats_;
  std::map<std::pair<std::string, std::string>, Row> rows_;  // by user and network
  std::array<absl::Duration, kSamples> sampled_at_;
  size_t oldest_ = 0;  // the place of the oldest sample
  std::unique_ptr<Timer> timer_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_USAGE_TABLE_H_
