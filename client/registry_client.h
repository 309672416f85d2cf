// The registry of services, call by call (proto/cairn/v1/registry.proto says what each does).
//
//   RegistryClient registry(client);
//   v1::DiscoverRequest request;
//   request.set_service("compute");
//   absl::StatusOr<v1::DiscoverResponse> answer = registry.Discover(request);
//
// To stay registered: client/registration_keeper.h. To follow a service: client/registry_watcher.h. To send
// requests to it: client/balancer.h.
//
// A call is sent again at another member as Client does it. Register, Heartbeat and Deregister of a named
// generation may be done twice without harm; a Deregister that was sent twice lists as not found what its
// first attempt removed. Deregister of whichever generation there is, Drain, SetStatus and Edit may not.
// OutcomeUnknown(status) may be true of the errors of all these.
//
// Thread safety: all methods from any thread.
// Lifetime:      borrows the client.
#ifndef CAIRN_CLIENT_REGISTRY_CLIENT_H_
#define CAIRN_CLIENT_REGISTRY_CLIENT_H_

#include "absl/status/statusor.h"
#include "client/client.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::client {

// The registry's limits of one message (proto/cairn/v1/registry.proto).
inline constexpr int kMostRegistrations = 1000;
inline constexpr int kMostHeartbeats = 10'000;
inline constexpr int kMostRemovals = 1000;

class RegistryClient {
 public:
  explicit RegistryClient(Client& client) : client_(client) {}

  // OK also when single instances were refused: see the results.
  absl::StatusOr<v1::RegisterResponse> Register(const v1::RegisterRequest& request);
  // One instance. Its refusal is the error.
  absl::StatusOr<v1::RegisterResult> Register(const v1::Instance& instance);
  absl::StatusOr<v1::HeartbeatResponse> Heartbeat(const v1::HeartbeatRequest& request);
  absl::StatusOr<v1::DeregisterResponse> Deregister(const v1::DeregisterRequest& request);
  absl::StatusOr<v1::DrainResponse> Drain(const v1::DrainRequest& request);
  absl::StatusOr<v1::SetStatusResponse> SetStatus(const v1::SetStatusRequest& request);
  absl::StatusOr<v1::EditResponse> Edit(const v1::EditRequest& request);
  absl::StatusOr<v1::DiscoverResponse> Discover(const v1::DiscoverRequest& request);
  absl::StatusOr<v1::PickResponse> Pick(const v1::PickRequest& request);
  absl::StatusOr<v1::ListServicesResponse> ListServices(const v1::ListServicesRequest& request);
  absl::StatusOr<v1::ListInstancesResponse> ListInstances(const v1::ListInstancesRequest& request);
  absl::StatusOr<v1::SubscribersResponse> Subscribers(const v1::SubscribersRequest& request);
  absl::StatusOr<v1::ServiceHistoryResponse> History(const v1::ServiceHistoryRequest& request);
  absl::StatusOr<v1::InspectInstanceResponse> Inspect(const v1::InspectInstanceRequest& request);

  Client& client() { return client_; }

 private:
  template <typename Request, typename Response>
  using Method = grpc::Status (v1::Registry::Stub::*)(grpc::ClientContext*, const Request&, Response*);

  template <typename Request, typename Response>
  absl::StatusOr<Response> Call(CallKind kind, Method<Request, Response> method, const Request& request);

  Client& client_;
};

// What a result of a batch says.
absl::Status StatusOf(const v1::RegisterResult& result);

// PASSING or WARNING: it may be sent requests.
bool IsHealthy(const v1::Instance& instance);

// "host:port" of the port of that name, or of the first; the bare address when it has no port. IPv6 in
// brackets. NOT_FOUND when it has no port of that name.
absl::StatusOr<std::string> TargetOf(const v1::Instance& instance, std::string_view port_name = {});

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_REGISTRY_CLIENT_H_
