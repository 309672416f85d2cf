// Lets instances wait after the loss of a member and in a silent fleet, on a member without a HealthService.
#ifndef CAIRN_TESTS_SIMULATION_FLEET_WAITS_H_
#define CAIRN_TESTS_SIMULATION_FLEET_WAITS_H_

#include "server/services/listing/registry_sources.h"

namespace cairn::sim {

struct FleetWaits {
  explicit FleetWaits(server::MemberKernel& kernel)
      : sources(kernel), driver(kernel.loop(), *kernel.lessor(), sources, absl::Minutes(1)) {}

  server::StoreSources sources;
  server::ExpiryDriver driver;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_FLEET_WAITS_H_
