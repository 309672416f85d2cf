#include "client/registry_client.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::client {

template <typename Request, typename Response>
absl::StatusOr<Response> RegistryClient::Call(CallKind kind, Method<Request, Response> method,
                                              const Request& request) {
  Response response;
  absl::Status status = client_.Run(kind, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
    response.Clear();
    return (endpoint.registry().*method)(&context, request, &response);
  });
  if (!status.ok()) return status;
  return response;
}

absl::StatusOr<v1::RegisterResponse> RegistryClient::Register(const v1::RegisterRequest& request) {
  auto response = Call(CallKind::kRepeatableWrite, &v1::Registry::Stub::Register, request);
  if (response.ok() && response->results_size() != request.instances_size()) {
    return absl::InternalError(absl::StrCat("the registry answered ", response->results_size(),
                                            " results for ", request.instances_size(), " registrations"));
  }
  return response;
}

absl::StatusOr<v1::RegisterResult> RegistryClient::Register(const v1::Instance& instance) {
  v1::RegisterRequest request;
  *request.add_instances() = instance;
  absl::StatusOr<v1::RegisterResponse> response = Register(request);
  if (!response.ok()) return response.status();
  if (absl::Status refused = StatusOf(response->results(0)); !refused.ok()) return refused;
  return response->results(0);
}

absl::StatusOr<v1::HeartbeatResponse> RegistryClient::Heartbeat(const v1::HeartbeatRequest& request) {
  return Call(CallKind::kRepeatableWrite, &v1::Registry::Stub::Heartbeat, request);
}

absl::StatusOr<v1::DeregisterResponse> RegistryClient::Deregister(const v1::DeregisterRequest& request) {
  const bool one_life = std::all_of(request.instances().begin(), request.instances().end(),
                                    [](const v1::InstanceId& id) { return id.generation() != 0; });
  return Call(one_life ? CallKind::kRepeatableWrite : CallKind::kWrite, &v1::Registry::Stub::Deregister,
              request);
}

absl::StatusOr<v1::DrainResponse> RegistryClient::Drain(const v1::DrainRequest& request) {
  return Call(CallKind::kWrite, &v1::Registry::Stub::Drain, request);
}

absl::StatusOr<v1::SetStatusResponse> RegistryClient::SetStatus(const v1::SetStatusRequest& request) {
  return Call(CallKind::kWrite, &v1::Registry::Stub::SetStatus, request);
}

absl::StatusOr<v1::EditResponse> RegistryClient::Edit(const v1::EditRequest& request) {
  return Call(CallKind::kWrite, &v1::Registry::Stub::Edit, request);
}

absl::StatusOr<v1::DiscoverResponse> RegistryClient::Discover(const v1::DiscoverRequest& request) {
  return Call(CallKind::kRead, &v1::Registry::Stub::Discover, request);
}

absl::StatusOr<v1::PickResponse> RegistryClient::Pick(const v1::PickRequest& request) {
  return Call(CallKind::kRead, &v1::Registry::Stub::Pick, request);
}

absl::StatusOr<v1::ListServicesResponse> RegistryClient::ListServices(
    const v1::ListServicesRequest& request) {
  return Call(CallKind::kRead, &v1::Registry::Stub::ListServices, request);
}

absl::StatusOr<v1::ListInstancesResponse> RegistryClient::ListInstances(
    const v1::ListInstancesRequest& request) {
  return Call(CallKind::kRead, &v1::Registry::Stub::ListInstances, request);
}

absl::StatusOr<v1::ServiceHistoryResponse> RegistryClient::History(const v1::ServiceHistoryRequest& request) {
  return Call(CallKind::kRead, &v1::Registry::Stub::History, request);
}

absl::StatusOr<v1::InspectInstanceResponse> RegistryClient::Inspect(
    const v1::InspectInstanceRequest& request) {
  return Call(CallKind::kRead, &v1::Registry::Stub::Inspect, request);
}

absl::StatusOr<v1::SubscribersResponse> RegistryClient::Subscribers(const v1::SubscribersRequest& request) {
  return Call(CallKind::kRead, &v1::Registry::Stub::Subscribers, request);
}

absl::Status StatusOf(const v1::RegisterResult& result) {
  if (result.code() == 0) return absl::OkStatus();
  return absl::Status(static_cast<absl::StatusCode>(result.code()), result.error());
}

bool IsHealthy(const v1::Instance& instance) {
  return instance.state() == v1::INSTANCE_STATE_PASSING || instance.state() == v1::INSTANCE_STATE_WARNING;
}

absl::StatusOr<std::string> TargetOf(const v1::Instance& instance, std::string_view port_name) {
  const bool is_ipv6 = instance.address().find(':') != std::string::npos;
  const std::string host = is_ipv6 ? absl::StrCat("[", instance.address(), "]") : instance.address();
  if (port_name.empty()) {
    if (instance.ports().empty()) return instance.address();
    return absl::StrCat(host, ":", instance.ports(0).number());
  }
  for (const v1::Port& port : instance.ports()) {
    if (port.name() == port_name) return absl::StrCat(host, ":", port.number());
  }
  return absl::NotFoundError(
      absl::StrCat("instance ", instance.id(), " has no port named ", std::string(port_name)));
}

}  // namespace cairn::client
