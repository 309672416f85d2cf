// Writes expiries and removals of instances to the member's log, and sums up a flood in one line.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_DEPARTURE_LOG_H_
#define CAIRN_SERVER_SERVICES_HISTORY_DEPARTURE_LOG_H_

#include <cstddef>
#include <map>

#include "absl/time/time.h"
#include "common/log.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/catalog.h"

namespace cairn::server {

class DepartureLog {
 public:
  explicit DepartureLog(Logger& log) : log_(log) {}

  // Passes over other events.
  void Write(const ServiceName& name, const v1::ServiceEvent& event, absl::Duration now);
  // Call this regularly.
  void Tick(absl::Duration now);

 private:
  Logger& log_;
  absl::Duration period_ends_ = -absl::InfiniteDuration();
  size_t lines_ = 0;                       // in this period
  std::map<ServiceName, size_t> omitted_;  // events of this period that got no line
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_DEPARTURE_LOG_H_
