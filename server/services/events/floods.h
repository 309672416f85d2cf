// Decides which events of a flood are only counted.
//
// It counts in the minutes of the commands' own times, so that all members leave out the same events.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_SERVICES_EVENTS_FLOODS_H_
#define CAIRN_SERVER_SERVICES_EVENTS_FLOODS_H_

#include <cstdint>
#include <map>
#include <utility>

#include "server/services/registry/catalog.h"

namespace cairn::server {

class Floods {
 public:
  // Each instance may start, fail and leave within a minute, so a large service has a larger share.
  bool AdmitsInstanceEvent(const ServiceName& name, uint32_t instances, int64_t time_ms);
  bool AdmitsExpiry(int64_t time_ms);

  // What was left out since the last call.
  struct Sums {
    std::map<ServiceName, uint64_t> of_services;
    uint64_t expiries = 0;
  };
  Sums TakeSums() { return std::exchange(sums_, {}); }

 private:
  struct Count {
    uint32_t events = 0;
    uint32_t most_instances = 0;
  };
  void MoveTo(int64_t time_ms);

  int64_t minute_ = 0;
  std::map<ServiceName, Count> services_;
  uint32_t expiries_ = 0;
  Sums sums_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_EVENTS_FLOODS_H_
