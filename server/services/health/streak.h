// What the runs of a check come to: so many good or bad ones in a row decide.
//
// Thread safety: none; a value.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_STREAK_H_
#define CAIRN_SERVER_SERVICES_HEALTH_STREAK_H_

#include <cstdint>
#include <optional>

#include "proto/cairn/v1/registry.pb.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {

class Streak {
 public:
  // The outcome of one run: PASSING, WARNING or CRITICAL. Answers what the check has come to, from this run
  // on; nothing while there are not enough of its kind in a row.
  std::optional<cairn::v1::InstanceState> Add(cairn::v1::InstanceState outcome, uint32_t passing_after,
                                              uint32_t failing_after) {
    const bool good = storage::IsHealthy(outcome);
    length_ = good == good_ ? length_ + 1 : 1;
    good_ = good;
    if (length_ < (good ? passing_after : failing_after)) return std::nullopt;
    return outcome;
  }

  uint32_t failures() const { return good_ ? 0 : length_; }

 private:
  bool good_ = false;
  uint32_t length_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_STREAK_H_
