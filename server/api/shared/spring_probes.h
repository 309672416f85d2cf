// The health paths of Spring's servers, which Compose files and load balancers already ask for.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_SHARED_SPRING_PROBES_H_
#define CAIRN_SERVER_API_SHARED_SPRING_PROBES_H_

#include <functional>

#include "absl/functional/any_invocable.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

using ProbeDone = absl::AnyInvocable<void(bool can_read)>;

// Adds `/`, `/health` and the actuator's paths. They need no login. `probe` tells whether the port answers
// reads. It must not need a quorum, or a load balancer would take the reads away from all members at once.
void AddSpringProbes(HttpRouter& router, const std::function<void(ProbeDone)>& probe);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_SPRING_PROBES_H_
