// gRPC methods that are those of an interface of the server's: calls that answer one message, and watches
// that send encoded ones. What a service's door has of its own is the list of its methods.
//
// Thread safety: the loop's thread.
#ifndef CAIRN_SERVER_API_SHARED_SERVICE_DOOR_H_
#define CAIRN_SERVER_API_SHARED_SERVICE_DOOR_H_

#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/lifetime.h"
#include "common/refused_part.h"
#include "google/protobuf/message_lite.h"
#include "proto/parse.h"
#include "server/core/kernel/client_status.h"
#include "server/core/kernel/leader_needs.h"
#include "server/core/kernel/table_watch.h"
#include "server/wire/rpc/call.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

inline void Fail(rpc::Call& call, const absl::Status& status) {
  if (const auto part = RefusedPart(status)) call.AddTrailer(kRefusedPart, *part);
  const absl::string_view text = status.message();
  call.Finish(static_cast<GrpcCode>(status.code()), {text.data(), text.size()});
}

inline void Respond(rpc::Call& call, std::string encoded) { call.Respond(std::move(encoded)); }
inline void Respond(rpc::Call& call, const google::protobuf::MessageLite& message) { call.Respond(message); }

// The client would rather go to another member than be served by one without a leader. etcd's word for it.
inline bool NeedsLeader(const rpc::Call& call) { return call.metadata().Find("hasleader") == "true"; }

template <typename Service, typename Request, typename Response>
using ServiceMethod = void (Service::*)(const Caller& caller, Request request,
                                        absl::AnyInvocable<void(absl::StatusOr<Response>)> done);

template <typename Service, typename Request, typename Response>
void CallMethod(Service& service, ServiceMethod<Service, Request, Response> method, const Caller& caller,
                rpc::CallPtr call, Request& request) {
  Request taken;
  taken.Swap(&request);
  (service.*method)(caller, std::move(taken), [call = std::move(call)](absl::StatusOr<Response> response) {
    if (!response.ok()) return Fail(*call, response.status());
    Respond(*call, *std::move(response));
  });
}

// `Response` is a message, or std::string: one that stands encoded. `service` outlives the server.
template <typename Service, typename Request, typename Response>
void AddMethod(rpc::Server& server, Service& service, std::string_view path, RouteRule rule,
               ServiceMethod<Service, Request, Response> method) {
  server.AddUnary<Request>(path, rule, [&service, method](rpc::CallPtr call, Request& request) {
    const Caller caller = call->caller();
    CallMethod(service, method, caller, std::move(call), request);
  });
}

// Like AddMethod, for a call whose work waits in a queue. The queue drops the work once the client has left.
template <typename Service, typename Request, typename Response>
void AddQueuedMethod(rpc::Server& server, Service& service, std::string_view path, Rule rule,
                     ServiceMethod<Service, Request, Response> method) {
  server.AddUnary<Request>(path, rule, [&service, method](rpc::CallPtr call, Request& request) {
    // The flag avoids a handle on the call, because a caller can outlive its call.
    const auto has_hung_up = std::make_shared<bool>(false);
    call->SetOnCancel([has_hung_up](rpc::CancelReason) { *has_hung_up = true; });
    const Caller caller = call->caller().WithHangUpCheck([has_hung_up] { return *has_hung_up; });
    CallMethod(service, method, caller, std::move(call), request);
  });
}

// One watch, from its request to the end of the call. service.AuthorizeWatch() and service.Watch() begin it.
template <typename Service, typename Request>
class ServiceWatch final : public rpc::StreamHandler, public TableWatchSink {
 public:
  ServiceWatch(Service& service, rpc::CallPtr call, std::shared_ptr<LeaderNeeds> needs)
      : service_(service), call_(std::move(call)), needs_(std::move(needs)) {
    if (NeedsLeader(*call_)) need_ = needs_->Add([this] { OnEnd(StatusOf(ClientError::kNoLeader)); });
  }

  void OnMessage(std::string_view message) override {
    if (ended_) return;
    const auto request = std::make_shared<Request>();
    if (!ParseRequest(message, request.get())) {
      return OnEnd(absl::InternalError("the message is no " + request->GetTypeName()));
    }
    if (std::exchange(has_request_, true))
      return OnEnd(absl::InvalidArgumentError("a watch has one request only"));
    service_.AuthorizeWatch(call_->caller(), *request,
                            lifetime_.Guard([this, request](const absl::Status& status) {
                              status.ok() ? Begin(std::move(*request)) : OnEnd(status);
                            }));
  }

  void OnHalfClose() override {
    if (!ended_ && !has_request_) OnEnd(absl::InvalidArgumentError("a watch needs its request"));
  }

  // May come from within Send, when the client leaves too much unread.
  void OnCancel(rpc::CancelReason) override { Close(); }

  void OnWritable() override {
    if (watch_ != nullptr) watch_->Resume();
  }

  bool OnResponse(std::shared_ptr<const std::string> response) override {
    call_->Send({}, {&response, 1});
    return call_->writable();
  }

  bool CheckPeer() override { return call_->CheckPeer(); }

  void OnEnd(absl::Status why) override {
    Close();
    Fail(*call_, why);
  }

 private:
  void Begin(Request request) {
    absl::StatusOr<std::unique_ptr<TableWatch>> watch =
        service_.Watch(call_->caller(), std::move(request), std::string(call_->peer()), this);
    if (!watch.ok()) return OnEnd(watch.status());
    watch_ = *std::move(watch);
  }

  void Close() {
    ended_ = true;
    lifetime_.End();
    need_.reset();
    watch_.reset();
  }

  Service& service_;
  const rpc::CallPtr call_;
  const std::shared_ptr<LeaderNeeds> needs_;
  std::unique_ptr<LeaderNeeds::Need> need_;
  std::unique_ptr<TableWatch> watch_;
  bool has_request_ = false;
  bool ended_ = false;
  Lifetime lifetime_;
};

// `service` outlives the server. A call that needs a leader is refused without one, and ended when there has
// been none for a while.
template <typename Request, typename Service>
void AddWatch(rpc::Server& server, Service& service, std::string_view path, Rule rule,
              const std::shared_ptr<LeaderNeeds>& needs) {
  server.AddStream(path, rule, [&service, needs](rpc::CallPtr call) -> std::unique_ptr<rpc::StreamHandler> {
    if (NeedsLeader(*call) && !needs->has_leader()) {
      Fail(*call, StatusOf(ClientError::kNoLeader));
      return nullptr;
    }
    return std::make_unique<ServiceWatch<Service, Request>>(service, std::move(call), needs);
  });
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_SERVICE_DOOR_H_
