// Routes that are the calls of an interface of the server's, with their messages in JSON: for HTTP what
// server/api/shared/service_door.h is for gRPC. What a service's door has of its own is the list of its
// calls.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_WIRE_HTTP_MESSAGE_ROUTES_H_
#define CAIRN_SERVER_WIRE_HTTP_MESSAGE_ROUTES_H_

#include <cstddef>
#include <memory>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/wire/http/http_error.h"
#include "server/wire/http/http_router.h"
#include "server/wire/http/message_json.h"
#include "server/wire/rpc/request_worker.h"

namespace cairn::server {

// The loop writes a message of this size as JSON in a few milliseconds, whatever it contains.
inline constexpr size_t kMaxJsonBytesOnLoop = 16 << 10;

// The workers outlive the router.
struct JsonWorkers {
  rpc::RequestWorker& requests;
  rpc::RequestWorker& answers;
};

// Answers with the serialized message or the error. `worker` writes a large message, and may refuse it unless
// the call `has_changed` something.
absl::AnyInvocable<void(absl::StatusOr<std::string>)> AnswerEncodedInJson(
    const google::protobuf::Descriptor& type, HttpReply reply, rpc::RequestWorker& worker,
    bool has_changed = false);

template <typename Response>
absl::AnyInvocable<void(absl::StatusOr<Response>)> AnswerInJson(HttpReply reply, rpc::RequestWorker& worker,
                                                                bool has_changed = false) {
  return [answer = AnswerEncodedInJson(*Response::descriptor(), std::move(reply), worker, has_changed)](
             const absl::StatusOr<Response>& done) mutable {
    done.ok() ? answer(done->SerializeAsString()) : answer(done.status());
  };
}

template <typename Service>
class MessageRoutes {
 public:
  template <typename Request, typename Response>
  using Call = void (Service::*)(const Caller& caller, Request request,
                                 absl::AnyInvocable<void(absl::StatusOr<Response>)> done);

  // Names of calls follow `prefix`; `hint` says where it is described what they take. The service outlives
  // the router.
  MessageRoutes(HttpRouter& router, Service& service, JsonWorkers workers, std::string prefix,
                std::string hint)
      : router_(router),
        service_(service),
        workers_(workers),
        prefix_(std::move(prefix)),
        hint_(std::move(hint)) {}

  // Asked by POST with the message, or by GET with its fields as a query.
  template <typename Request, typename Response>
  void Read(const std::string& name, Rule rule, Call<Request, Response> call) {
    AddRead<Request>(name, rule, Calling(call, /*changes=*/false));
  }
  // By POST alone.
  template <typename Request, typename Response>
  void Change(const std::string& name, RouteRule rule, Call<Request, Response> call) {
    router_.Add("POST", prefix_ + name, rule, PostHandler<Request>(Calling(call, /*changes=*/true)));
  }
  // Like Change, for bodies of up to `max_body_bytes`. A worker parses those above the default limit.
  template <typename Request, typename Response>
  void LargeChange(const std::string& name, RouteRule rule, Call<Request, Response> call,
                   size_t max_body_bytes) {
    const auto change = Calling(call, /*changes=*/true);
    const auto serve = [&worker = workers_.requests, change, hint = hint_,
                        serve_small = PostHandler<Request>(change)](const HttpRequest& request,
                                                                    HttpReply reply) {
      if (request.body.size() <= HttpRouter::kDefaultMaxBodyBytes || !request.query.empty()) {
        return serve_small(request, std::move(reply));
      }
      const auto message = std::make_shared<Request>();
      const Caller caller = reply.WaitingCaller();
      worker.Run(
          caller, request.body.size(),
          [message, body = request.body] { return FromJson(body, message.get()); },
          [change, hint, message, reply = std::move(reply)](const absl::Status& status) mutable {
            if (!status.ok()) return reply(JsonError(status, absl::IsInvalidArgument(status) ? hint : ""));
            change(std::move(*message), HttpRequest(), std::move(reply));
          });
    };
    router_.Add("POST", prefix_ + name, rule, serve, max_body_bytes);
  }

  // As Read, of a call that needs more than its message: serve(message, request, reply).
  template <typename Request, typename Serve>
  void AddRead(const std::string& name, Rule rule, Serve serve) {
    router_.Add("POST", prefix_ + name, rule, PostHandler<Request>(serve));
    router_.Add("GET", prefix_ + name, rule,
                [serve, hint = hint_](const HttpRequest& request, HttpReply reply) {
                  Request message;
                  if (absl::Status status = FromQuery(request, &message); !status.ok()) {
                    return reply(JsonError(status, hint));
                  }
                  serve(std::move(message), request, std::move(reply));
                });
  }

 private:
  template <typename Request, typename Response>
  auto Calling(Call<Request, Response> call, bool changes) {
    return [&service = service_, &worker = workers_.answers, call, changes](
               Request message, const HttpRequest&, HttpReply reply) {
      const Caller caller = changes ? reply.WaitingCaller() : reply.caller();
      (service.*call)(caller, std::move(message), AnswerInJson<Response>(std::move(reply), worker, changes));
    };
  }

  template <typename Request, typename Serve>
  HttpHandler PostHandler(Serve serve) {
    return [serve, hint = hint_](const HttpRequest& request, HttpReply reply) {
      Request message;
      const absl::Status status =
          request.query.empty()
              ? FromJson(request.body, &message)
              : absl::InvalidArgumentError("a POST takes its request in the body, not in the query");
      if (!status.ok()) return reply(JsonError(status, hint));
      serve(std::move(message), request, std::move(reply));
    };
  }

  HttpRouter& router_;
  Service& service_;
  const JsonWorkers workers_;
  const std::string prefix_;
  const std::string hint_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_MESSAGE_ROUTES_H_
