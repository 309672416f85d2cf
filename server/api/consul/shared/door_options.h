// What the parts of ConsulDoor get from their member.
//
// Thread safety: the core loop's thread. A worker may read `name`, `callers` and `datacenter`.
// Lifetime:      whatever the options point to outlives the router.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_DOOR_OPTIONS_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_DOOR_OPTIONS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/url.h"
#include "server/api/consul/shared/callers.h"
#include "server/api/consul/shared/quorum_watch.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"
#include "server/services/registry/registry.h"
#include "server/telemetry/log.h"
#include "server/wire/rpc/request_worker.h"
#include "storage/auth/auth_table.h"

namespace cairn::server {

struct ConsulDoorOptions {
  Registry* registry = nullptr;
  Random* random = nullptr;
  Loop* loop = nullptr;
  rpc::RequestWorker* worker = nullptr;  // writes large answers; null: the loop writes all
  Logger* log = nullptr;                 // gets the fields that were ignored; may be null
  raft::NodeId self;
  std::string name;  // of this member
  ConsulCallers callers;
  std::string datacenter;
  std::vector<Url> dns_urls;  // where this member serves DNS
  // These call the Kernel.
  std::function<std::vector<MemberInfo>()> members;
  std::function<raft::NodeId()> leader;
  std::function<absl::Status(const Caller&, const storage::Need&)> check;
  std::function<void(const Caller&, std::vector<storage::OwnedNeed>, absl::AnyInvocable<void(absl::Status)>)>
      authorize;
  std::function<bool(const Caller&, const storage::Need&)> allows;
  std::function<Visible(const Caller&)> visible_services;
  // The result is valid only in this iteration of the loop.
  std::function<const storage::AuthTable&()> auth_table;
  // True if the leader has been unknown for so long that a linearizable read would only time out.
  std::function<bool()> leader_is_lost;
  QuorumWatch::Age age;
  std::function<storage::Revision()> revision;  // of the store
  // So many queries may block. One more gets 429.
  size_t max_blocking = 4'000;
};

using ConsulOptionsPtr = std::shared_ptr<const ConsulDoorOptions>;

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_DOOR_OPTIONS_H_
