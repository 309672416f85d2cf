// Outlier ejection: takes an endpoint out of use for a while when the requests sent to it fail, although the
// registry lists it as healthy. The rules are those Envoy made common ("Outlier detection" in its
// documentation).
//
//  - So many failures in a row eject at once.
//  - At the end of each interval, success rates are compared: who is further below the mean than so many
//    standard deviations is ejected. Only endpoints with enough requests in the interval count, and only
//    when enough of them do.
//  - At most a share of all is ejected at a time, but one may always be, unless it is the only one there is.
//  - An ejection lasts the base time multiplied by how often the endpoint has been ejected, up to a limit;
//    each interval that it is in use takes one from the multiplier.
//
// A value: no clock, no thread. `now` is of any clock that only goes forward; it must not go back between
// calls.
//
// Thread safety: none.
#ifndef CAIRN_COMMON_BALANCE_OUTLIER_H_
#define CAIRN_COMMON_BALANCE_OUTLIER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"

namespace cairn::balance {

struct OutlierOptions {
  uint32_t consecutive_failures = 5;  // 0: they eject nobody
  absl::Duration interval = absl::Seconds(10);
  absl::Duration base_ejection = absl::Seconds(30);
  absl::Duration longest_ejection = absl::Seconds(300);
  double largest_share = 0.5;
  size_t success_rate_endpoints = 5;     // so many have to have
  uint32_t success_rate_requests = 100;  // so many requests in the interval; 0: rates eject nobody
  double success_rate_deviations = 1.9;
};

class OutlierDetector {
 public:
  // Only the detector reads it.
  struct Endpoint {
    uint32_t failures_in_a_row = 0;
    uint32_t succeeded = 0, failed = 0;  // in this interval
    uint32_t multiplier = 0;
    bool ejected = false;
    absl::Duration until;  // when ejected
    bool used_all_interval = false;
  };

  explicit OutlierDetector(const OutlierOptions& options) : options_(options) {}

  // Which endpoints there are. What is known of those that stay is kept, of those that go forgotten.
  void Keep(absl::Span<const std::string> ids, absl::Duration now);

  // A request to `id` has ended. True: it was ejected just now. Endpoints that are not kept do not count.
  bool Report(std::string_view id, bool success, absl::Duration now);
  // The same without a search. Find returns nullptr for an endpoint that is not kept, and its result is valid
  // until the next Keep.
  Endpoint* Find(std::string_view id);
  bool Report(Endpoint* endpoint, bool success, absl::Duration now);

  // Ends ejections whose time is up and, at the end of an interval, compares success rates. True: who is
  // ejected has changed.
  bool Advance(absl::Duration now);
  // When Advance has something to do next, if nothing is reported before.
  absl::Duration next_change() const;

  bool ejected(std::string_view id) const;
  size_t ejected_count() const { return ejected_; }

 private:
  using Endpoints = std::map<std::string, Endpoint, std::less<>>;

  bool MayEject() const;
  void Eject(Endpoint& endpoint, absl::Duration now);
  bool CompareSuccessRates(absl::Duration now);

  OutlierOptions options_;
  Endpoints endpoints_;
  size_t ejected_ = 0;
  absl::Duration interval_end_ = absl::InfiniteDuration();  // none runs before there is an endpoint
};

}  // namespace cairn::balance

#endif  // CAIRN_COMMON_BALANCE_OUTLIER_H_
