#include "server/api/consul/hosts/host_routes.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <set>

#include "common/names/consul_host.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "server/api/consul/registrations/instance_changes.h"
#include "server/api/consul/shared/consul_checks.h"
#include "server/api/consul/shared/host_binding.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/overrides.h"

namespace cairn::server {
namespace {

constexpr size_t kMaxHostListBytes = 4 << 20;

std::optional<internal::HostList> ListInBody(const HttpRequest& request) {
  internal::HostList list;
  return list.ParseFromString(request.body) && !list.secret().empty() ? std::optional(std::move(list))
                                                                      : std::nullopt;
}

absl::Status PlanRemovals(const HostDifference& difference, InstanceChanges& changes) {
  for (const v1::Instance& instance : difference.unknown) changes.Remove(instance);
  absl::Status status;
  for (const auto& [holder, ids] : difference.unknown_checks) {
    const auto without_checks = [&ids = ids](const ConsulInstances& known) {
      v1::Instance instance = OwnFieldsOf(known[0]);
      for (const std::string& id : ids) RemoveStoredCheck(id, &instance);
      return instance;
    };
    status.Update(
        changes.Amend({holder.namespace_(), NodeOf(holder), holder.id(), holder.service()}, without_checks));
  }
  return status;
}

std::string RemovedKeyOfListed(const std::string& node, const internal::HostService& service) {
  return storage::RemovedKeyOf(
      storage::InstanceKeyOf({"default", service.name(), InstanceIdOf(node, service.id())}));
}

bool StaysRemoved(const internal::HostService& listed, const storage::TableValue& record) {
  internal::RemovedInstanceRecord removed;
  if (record.mod_revision.value() < listed.generation() || !removed.ParseFromString(*record.bytes))
    return false;
  // A check can also have been critical because the agent could not report to the cluster.
  const bool still_fails = std::ranges::any_of(listed.checks(), [](const internal::HostCheck& check) {
    return check.run().remove_after_s() != 0 && check.state() == v1::INSTANCE_STATE_CRITICAL;
  });
  return removed.cause() == internal::REMOVAL_CAUSE_OPERATOR ||
         (removed.cause() == internal::REMOVAL_CAUSE_CRITICAL_CHECK && still_fails);
}

}  // namespace

struct HostRoutes::Sync {
  std::string node;
  internal::HostList list;
  HostAgent agent;
  Caller caller;
  Caller writer;  // the member, with the agent's fence
  HttpReply reply;
  internal::HostAdvice advice = {};
};

void HostRoutes::AddTo(HttpRouter& router) {
  const auto self = shared_from_this();
  router.Add("PUT", consul_host::kRenewalPath, {Rule::kLogin, kNeverLimited},
             std::bind_front(&HostRoutes::Renew, self), kMaxHostListBytes);
  router.Add("PUT", consul_host::kSyncPath, {Rule::kLogin, kNeverLimited},
             std::bind_front(&HostRoutes::BeginSync, self), kMaxHostListBytes);
  // All programs of a host wait for its fence, so the limits of one user must not delay it.
  for (const auto& [path, rule] :
       {std::pair(consul_host::kFencePath, Rule::kLogin), std::pair(consul_host::kKeysFencePath, Rule::kKeys),
        std::pair(consul_host::kServicesFencePath, Rule::kServiceWrite)})
    router.Add("PUT", path, {rule, kNeverLimited}, std::bind_front(&ConsulStore::RaiseFence, store_));
  router.Add("GET", consul_host::kInstancesPath, Rule::kServiceList,
             std::bind_front(&HostRoutes::ListInstances, self));
}

void HostRoutes::SendHeartbeats(const Caller& caller, std::vector<v1::Heartbeat> heartbeats,
                                JointResult& result) {
  v1::HeartbeatRequest call;
  for (v1::Heartbeat& heartbeat : heartbeats) {
    const bool is_last = &heartbeat == &heartbeats.back();
    *call.add_heartbeats() = std::move(heartbeat);
    if (call.heartbeats_size() < registry_limits::kHeartbeats && !is_last) continue;
    options_->registry->Heartbeat(
        caller, std::exchange(call, {}),
        [end = result.Begin()](const absl::StatusOr<v1::HeartbeatResponse>& done) { end(done.status()); });
  }
}

void HostRoutes::Renew(const HttpRequest& request, HttpReply reply) {
  const std::string node = options_->callers.Of(request).node;
  const std::optional<internal::HostList> list =
      kernel_.store_status().level() < storage::Level::kSafeChoices ? std::nullopt : ListInBody(request);
  ConsulJson answer = {{"Node", node}};
  if (list.has_value()) answer["Datacenter"] = options_->datacenter;
  if (options_->callers.IsHiddenByProxy(request)) {
    answer["Ignored"] = consul_host::kHiddenByProxy;
    return reply(ConsulAnswer(answer));
  }
  HostDifference difference;
  if (list.has_value()) {
    difference = CompareHost(*options_, reply.caller(), node, *list);
    answer["Differs"] = difference.needs_sync;
  } else {
    options_->registry->VisitNode("default", node, [&difference](const v1::Instance& instance) {
      // An agent without a list runs no checks.
      if (IsBoundToHost(instance) && std::ranges::none_of(instance.checks(), IsRunByAgent))
        difference.renewals.push_back(HeartbeatOf(instance));
      return true;
    });
  }
  // Old state can lack new sessions, so the agent must then move to another member.
  const bool is_current = options_->registry->ready() && kernel_.StateAgeBound() < kConsulMaxAge;
  JointResult result(
      [answer = std::move(answer), is_current, reply = std::move(reply)](absl::Status status) mutable {
        if (!is_current) status.Update(LostQuorumError());
        reply(status.ok() ? ConsulAnswer(answer) : ConsulError(status));
      });
  SendHeartbeats(member_, std::move(difference.renewals), result);
  store_->RenewBoundSessions(node, result.Begin());
}

void HostRoutes::BeginSync(const HttpRequest& request, HttpReply reply) {
  std::optional<internal::HostList> list = ListInBody(request);
  absl::StatusOr<HostAgent> agent = HostAgent::Of(request, options_->callers);
  if (!agent.ok()) return reply(ConsulError(agent.status()));
  if (!list.has_value() || agent->ttl_s() == 0)
    return reply(HttpResponse::Text(400, "only cairn's agent calls this route, with its host's list\n"));
  const Caller caller = reply.caller();
  const auto sync = std::make_shared<Sync>(
      Sync{options_->callers.Of(request).node, *std::move(list), *std::move(agent), caller,
           member_.OnBehalfOf(caller).WithFence(caller.fence()), std::move(reply)});
  InstanceChanges::Run(
      options_, sync->writer,
      [options = options_, sync](InstanceChanges& changes) {
        if (changes.has_older_members()) return ConsulStatusOf(ClientError::kLevelTooLow);
        changes.ActFor(&sync->agent);
        return PlanRemovals(CompareHost(*options, sync->caller, sync->node, sync->list), changes);
      },
      [self = shared_from_this(), sync](const absl::Status& status) {
        status.ok() ? self->ReportAndAdvise(sync) : sync->reply(ConsulError(status));
      });
}

void HostRoutes::ReportAndAdvise(const std::shared_ptr<Sync>& sync) {
  HostDifference difference = CompareHost(*options_, sync->caller, sync->node, sync->list);
  sync->advice = std::move(difference.advice);
  JointResult result([sync](const absl::Status& status) {
    sync->reply(status.ok() ? AnswerToAgent(sync->advice.SerializeAsString()) : ConsulError(status));
  });
  SendHeartbeats(sync->writer, std::move(difference.reports), result);
  if (!sync->advice.missing().empty()) FindReleased(sync, result);
}

void HostRoutes::FindReleased(const std::shared_ptr<Sync>& sync, JointResult& result) {
  StoreReads::Scopes scopes;
  for (const internal::HostService& service : sync->advice.missing())
    scopes.push_back({.space = storage::Space::kSystem,
                      .prefix = RemovedKeyOfListed(sync->node, service),
                      .single = true});
  auto sort_out = [sync, end = result.Begin()](const absl::StatusOr<ConsulFound>& found) {
    if (!found.ok()) return end(found.status());
    std::map<std::string, storage::TableValue> records;
    for (const ConsulRow& row : found->rows) records[row.key] = row.value;
    std::set<std::string> released;
    for (const internal::HostService& listed : sync->list.services()) {
      const auto record = records.find(RemovedKeyOfListed(sync->node, listed));
      if (record != records.end() && StaysRemoved(listed, record->second)) released.insert(record->first);
    }
    internal::HostAdvice& advice = sync->advice;
    for (const internal::HostService& service : std::exchange(*advice.mutable_missing(), {})) {
      const bool is_released = released.contains(RemovedKeyOfListed(sync->node, service));
      *(is_released ? advice.add_released() : advice.add_missing()) = service;
    }
    end(absl::OkStatus());
  };
  store_->reads().Find(member_, std::move(scopes), /*stale=*/true, std::move(sort_out));
}

void HostRoutes::ListInstances(const HttpRequest& request, HttpReply reply) {
  const auto text_of = [&request](const char* name) {
    return HasQuery(request, name) ? *request.Query(name) : std::string();
  };
  v1::DiscoverRequest asked;
  asked.set_namespace_(std::string(NamespaceOrDefault(text_of("namespace"))));
  asked.set_service(text_of("service"));
  asked.mutable_read()->set_stale(true);
  const Caller caller = reply.caller();
  if (!options_->allows(caller,
                        storage::Need::Service(internal::SERVICE_READ, asked.namespace_(), asked.service())))
    return reply(AnswerToAgent(""));
  const std::string index =
      std::to_string(options_->registry->ChangedAt({asked.namespace_(), asked.service()}).value());
  if (options_->registry->ready() && index == text_of("index")) return reply(AnswerToAgent("", 204));
  options_->registry->DiscoverEncoded(
      caller, std::move(asked), [index, reply = std::move(reply)](absl::StatusOr<std::string> found) mutable {
        if (!found.ok()) return reply(ConsulError(found.status()));
        HttpResponse response = AnswerToAgent(*std::move(found));
        response.headers.emplace_back("X-Consul-Index", index);
        reply(std::move(response));
      });
}

}  // namespace cairn::server
