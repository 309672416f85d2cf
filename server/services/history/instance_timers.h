// Tells what only the leader knows about an instance: its last heartbeat, and until when it stays listed.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_INSTANCE_TIMERS_H_
#define CAIRN_SERVER_SERVICES_HISTORY_INSTANCE_TIMERS_H_

#include "proto/internal/service_history.pb.h"
#include "server/core/kernel/member_kernel.h"
#include "server/services/listing/expiry_driver.h"

namespace cairn::server {

// The kernel has a lessor, which leads.
internal::InstanceTimers TimersOf(const CatalogInstance& instance, MemberKernel& kernel,
                                  const ExpiryDriver& expiries);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_INSTANCE_TIMERS_H_
