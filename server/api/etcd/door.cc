#include "server/api/etcd/door.h"

#include "common/check.h"
#include "server/api/etcd/cluster_service.h"
#include "server/api/etcd/door_context.h"
#include "server/api/etcd/election_service.h"
#include "server/api/etcd/kv_service.h"
#include "server/api/etcd/lease_service.h"
#include "server/api/etcd/lock_service.h"
#include "server/api/etcd/maintenance_service.h"
#include "server/api/etcd/waiting_calls.h"
#include "server/api/etcd/watch_service.h"

namespace cairn::server {

EndLongCalls RegisterEtcdServices(rpc::Server& server, Kernel& kernel, const EtcdDoorOptions& options) {
  CAIRN_CHECK(options.random != nullptr) << "the etcd door needs a source of lease ids";
  const DoorContextPtr door(new DoorContext(kernel, options));
  RegisterKvService(server, door);
  RegisterLeaseService(server, door);
  RegisterClusterService(server, door);
  RegisterMaintenanceService(server, door);
  const auto waiting = std::make_shared<WaitingCalls>(door);
  RegisterLockService(server, door, waiting);
  RegisterElectionService(server, door, waiting);
  return [waiting, watches = std::make_shared<WatchService>(server, door)] {
    watches->EndStreams();
    waiting->Stop();
  };
}

}  // namespace cairn::server
