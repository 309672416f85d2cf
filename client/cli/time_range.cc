#include "client/cli/time_range.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

absl::StatusOr<int64_t> ParseMoment(const char* flag, const std::string& text) {
  constexpr int64_t kDayMs = 86'400'000;
  if (text.empty()) return 0;
  if (const absl::Duration ago = PeriodOrZero(text); ago > absl::ZeroDuration())
    return std::max<int64_t>(absl::ToUnixMillis(absl::Now() - ago), 1);
  for (const char* format : {"%Y-%m-%dT%H:%M:%E*S%Ez", "%Y-%m-%d %H:%M:%S", "%Y-%m-%d %H:%M",
                             "%Y-%m-%dT%H:%M:%S", "%Y-%m-%dT%H:%M", "%Y-%m-%d"}) {
    if (absl::Time time; absl::ParseTime(format, text, &time, nullptr))
      return std::max<int64_t>(absl::ToUnixMillis(time), 1);
  }
  // A time without a date is the last such time.
  for (const char* format : {"%H:%M:%S", "%H:%M"}) {
    const int64_t now_ms = absl::ToUnixMillis(absl::Now());
    if (absl::Time time; absl::ParseTime(format, text, &time, nullptr))
      return now_ms - (now_ms - absl::ToUnixMillis(time)) % kDayMs;
  }
  return absl::InvalidArgumentError(
      absl::StrCat(flag, " takes an age like 30m, 12h or 7d, or a time in UTC like '2027-01-04 02:10'"));
}

}  // namespace

void TimeRangeArguments::AddTo(CLI::App& command) {
  command.add_option("--since", since, "From this age or time on, as in 12h or '2027-01-04 02:00'");
  command.add_option("--until", until, "Up to this age or time");
}

absl::StatusOr<TimeRangeArguments::Range> TimeRangeArguments::Parse() const {
  const absl::StatusOr<int64_t> since_ms = ParseMoment("--since", since);
  if (!since_ms.ok()) return since_ms.status();
  const absl::StatusOr<int64_t> until_ms = ParseMoment("--until", until);
  if (!until_ms.ok()) return until_ms.status();
  if (*until_ms != 0 && *until_ms < *since_ms)
    return absl::InvalidArgumentError("--until must be later than --since");
  return Range{*since_ms, *until_ms};
}

}  // namespace cairn::client
