// PUT /v1/agent/host/renew: the heartbeat of an agent. It renews what host_binding.h has bound to the
// caller's node, and writes nothing to the log.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/names/consul_host.h"
#include "common/names/limits.h"
#include "server/api/consul/keys/consul_store.h"
#include "server/api/consul/shared/host_binding.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

// Answers when all renewals have ended.
class HostRenewal {
 public:
  HostRenewal(std::string node, HttpReply reply) : node_(std::move(node)), reply_(std::move(reply)) {}

  void Begin() { ++running_; }
  void End(const absl::Status& status) {
    status_.Update(status);
    if (--running_ == 0) reply_(status_.ok() ? ConsulAnswer({{"Node", node_}}) : ConsulError(status_));
  }

 private:
  const std::string node_;
  HttpReply reply_;
  size_t running_ = 0;
  absl::Status status_;
};

void RenewBoundServices(const ConsulStoreOptions& options, const std::string& node,
                        const std::shared_ptr<HostRenewal>& renewal) {
  v1::HeartbeatRequest call;
  const auto send = [&] {
    renewal->Begin();
    options.registry->Heartbeat(
        options.listener, std::exchange(call, {}),
        [renewal](const absl::StatusOr<v1::HeartbeatResponse>& done) { renewal->End(done.status()); });
  };
  std::vector<v1::InstanceId> ids;
  options.registry->VisitNode("default", node, [&ids](const v1::Instance& instance) {
    if (!IsBoundToHost(instance)) return true;
    v1::InstanceId& id = ids.emplace_back();
    id.set_service(instance.service());
    id.set_id(instance.id());
    id.set_generation(instance.generation());
    return true;
  });
  for (v1::InstanceId& id : ids) {
    *call.add_heartbeats()->mutable_instance() = std::move(id);
    if (call.heartbeats_size() == registry_limits::kHeartbeats) send();
  }
  if (!call.heartbeats().empty()) send();
}

}  // namespace

// The member renews in its own name, because the agent's user need not own what its programs have made. It
// reads its own state, so that a slow disk delays no heartbeat.
void ConsulStore::RenewHost(const HttpRequest& request, HttpReply reply) {
  Kernel& kernel = *options_.kernel;
  const std::string node = options_.callers.Of(request).node;
  if (options_.callers.IsHiddenByProxy(request))
    return reply(ConsulAnswer({{"Node", node}, {"Ignored", consul_host::kHiddenByProxy}}));
  const auto renewal = std::make_shared<HostRenewal>(node, std::move(reply));
  // Old state can lack new sessions, so the agent must then move to another member.
  const bool is_current = options_.registry->ready() && kernel.StateAgeBound() < kConsulMaxAge;
  renewal->Begin();
  RenewBoundServices(options_, node, renewal);
  reads_->Find(
      options_.listener, {{.space = storage::Space::kSystem, .prefix = storage::ConsulNodeKey(node, "")}},
      /*stale=*/true,
      [self = shared_from_this(), renewal, is_current](const absl::StatusOr<ConsulFound>& found) {
        if (!found.ok()) return renewal->End(found.status());
        for (const ConsulRow& row : found->rows) {
          internal::ConsulSession session;
          if (!session.ParseFromString(*row.value.bytes) || !IsBoundToHost(session)) continue;
          renewal->Begin();
          ++self->renewals_;
          self->options_.kernel->LeaseKeepAlive(
              self->options_.listener, storage::LeaseId(session.lease()), [renewal](LeaseTime time) {
                renewal->End(time.error == ClientError::kOk ? absl::OkStatus() : ConsulStatusOf(time.error));
              });
        }
        renewal->End(is_current ? absl::OkStatus() : LostQuorumError());
      });
}

}  // namespace cairn::server
