#include "server/api/v2keys/v2_door.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "server/api/v2keys/v2_answer.h"
#include "server/api/v2keys/v2_watch.h"
#include "storage/tables/v2keys/v2_rules.h"

namespace cairn::server {
namespace {

using internal::V2Command;

// As /v2/stats/store counts it.
std::string CountedAs(const V2Command& command) {
  const bool compares = command.has_prev_value() || command.prev_index() != 0;
  if (command.kind() == V2Command::DELETE) return compares ? "compareAndDelete" : "delete";
  if (compares) return "compareAndSwap";
  switch (command.kind()) {
    case V2Command::UPDATE:
      return "update";
    case V2Command::SET:
      return "sets";
    default:
      return "create";
  }
}

HttpResponse AnswerOfChange(Kernel& kernel, const internal::V2Result& result, bool without_nodes,
                            int64_t index) {
  const bool created = result.action() == "create" || (result.action() == "set" && !result.has_previous());
  const bool has_previous = !without_nodes && result.has_previous();
  return V2Answer(kernel, created ? 201 : 200,
                  V2ChangeText(result.action(), without_nodes ? nullptr : &result.node(),
                               has_previous ? &result.previous() : nullptr),
                  index);
}

// A member that stops, is behind, damaged or overloaded could not judge the right, and says so.
HttpResponse RefusalOfRead(Kernel& kernel, const absl::Status& status) {
  if (!absl::IsUnavailable(status) && !absl::IsDataLoss(status) && !absl::IsResourceExhausted(status))
    return V2ErrorAnswer(kernel, ClientError::kPermissionDenied);
  return V2ErrorAnswer(kernel, V2Error{300, std::string(status.message())},
                       kernel.store_status().revision().value());
}

}  // namespace

V2Door::V2Door(const V2DoorOptions& options)
    : options_(options), kernel_(*options.kernel), events_(kernel_, options.listener) {
  for (const char* what :
       {"gets", "sets", "delete", "update", "create", "compareAndSwap", "compareAndDelete"}) {
    counts_[absl::StrCat(what, "Success")] = 0;
    counts_[absl::StrCat(what, "Fail")] = 0;
  }
}

void V2Door::Count(const std::string& what, bool success) {
  ++counts_[what + (success ? "Success" : "Fail")];
}

void V2Door::Serve(const HttpRequest& request, HttpReply reply) {
  V2Request parsed;
  if (const std::optional<V2Error> error = ParseV2Request(request, WallMs(), &parsed)) {
    return reply(V2ErrorAnswer(kernel_, *error, 0));  // it has not looked at the store
  }
  if (request.method != "GET" && request.method != "HEAD") return Change(std::move(parsed), std::move(reply));
  std::vector<storage::OwnedNeed> needs = V2ReadNeeds(parsed.path);
  const Caller caller = reply.caller();
  kernel_.Authorize(caller, std::move(needs),
                    lifetime_.Guard([this, parsed = std::move(parsed),
                                     reply = std::move(reply)](const absl::Status& status) mutable {
                      if (!status.ok()) return reply(RefusalOfRead(kernel_, status));
                      if (parsed.wait) return Wait(parsed, std::move(reply));
                      Read(parsed, std::move(reply));
                    }));
}

void V2Door::Wait(const V2Request& request, HttpReply reply) {
  if (!events_.in_service()) return reply(V2ErrorAnswer(kernel_, ClientError::kCorrupt));
  WatchPlace place = reply.caller().TakeWatch(&Usage::long_polls, events_.watchers(), options_.max_waiting);
  if (place.refusal != ClientError::kOk) return reply(V2ErrorAnswer(kernel_, place.refusal));
  ServeV2Watch(kernel_, events_, request, std::move(place.holding), std::move(reply));
}

void V2Door::Read(const V2Request& request, HttpReply reply) {
  auto read = lifetime_.Guard([this, path = request.path, recursive = request.recursive,
                               reply = std::move(reply)](ClientError error) mutable {
    if (error != ClientError::kOk) return reply(V2ErrorAnswer(kernel_, error));
    ReadV2Node(kernel_, reply.caller(), path, recursive,
               lifetime_.Guard([this, reply = std::move(reply)](V2ReadResult result) mutable {
                 Count("gets", result.error == ClientError::kOk && result.refused.code == 0);
                 if (result.error != ClientError::kOk) return reply(V2ErrorAnswer(kernel_, result.error));
                 if (result.refused.code != 0)
                   return reply(V2ErrorAnswer(kernel_, result.refused, result.revision));
                 reply(V2Answer(kernel_, 200, std::move(result.text), result.revision));
               }));
  });
  if (!request.quorum) return read(ClientError::kOk);
  kernel_.LinearizableBarrier(reply.caller(), std::move(read));
}

void V2Door::Change(V2Request request, HttpReply reply) {
  auto done =
      lifetime_.Guard([this, counted = CountedAs(request.command), without_nodes = request.without_nodes,
                       reply = std::move(reply)](storage::Result&& done) mutable {
        internal::V2Result result;
        const bool parsed = done.error != ClientError::kOk || result.ParseFromString(done.body);
        CAIRN_CHECK(parsed) << "a V2Command is answered with a V2Result";
        Count(counted, done.error == ClientError::kOk && result.error() == 0);
        if (done.error == ClientError::kQuotaExceeded)
          return reply(
              V2ErrorAnswer(kernel_, V2Error{300, done.body}, kernel_.store_status().revision().value()));
        if (done.error != ClientError::kOk) return reply(V2ErrorAnswer(kernel_, done.error));
        const int64_t index = done.revision.value();
        if (result.error() != 0) {
          return reply(V2ErrorAnswer(kernel_, V2Error{result.error(), result.cause()}, index));
        }
        reply(AnswerOfChange(kernel_, result, without_nodes, index));
      });
  kernel_.Propose(reply.caller(), storage::CommandOf(request.command), std::move(done));
}

void V2Door::AddTo(HttpRouter& router) {
  const auto serve = [this](const HttpRequest& request, HttpReply reply) {
    Serve(request, std::move(reply));
  };
  for (const char* path : {"/v2/keys", "/v2/keys/*"}) {
    router.Add("GET", path, Rule::kKeys, serve);
    router.Add("DELETE", path, Rule::kKeys, serve);
    // Escapes may treble a value.
    router.Add("PUT", path, Rule::kKeys, serve, 3 * options_.max_request_bytes);
    router.Add("POST", path, Rule::kKeys, serve, 3 * options_.max_request_bytes);
  }
  AddMembers(router);
}

}  // namespace cairn::server
