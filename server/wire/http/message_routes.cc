#include "server/wire/http/message_routes.h"

#include <optional>

#include "server/wire/http/message_writer.h"

namespace cairn::server {
namespace {

HttpResponse JsonResponseOf(const google::protobuf::Descriptor& type, const std::string& message) {
  std::optional<std::string> json = WriteMessageJson(type, message, JsonForm::kCairn, "", "\n");
  if (!json.has_value()) return JsonError(absl::InternalError("the answer has no JSON form"));
  return {.content_type = "application/json", .body = *std::move(json), .headers = {}};
}

}  // namespace

absl::AnyInvocable<void(absl::StatusOr<std::string>)> AnswerEncodedInJson(
    const google::protobuf::Descriptor& type, HttpReply reply, rpc::RequestWorker& worker, bool has_changed) {
  return [&type, reply = std::move(reply), &worker, has_changed](absl::StatusOr<std::string> done) mutable {
    if (!done.ok()) return reply(JsonError(done.status()));
    const size_t bytes = done->size();
    if (bytes <= kMaxJsonBytesOnLoop) return reply(JsonResponseOf(type, *done));
    const auto response = std::make_shared<HttpResponse>();
    const Caller caller = reply.WaitingCaller();
    worker.Run(
        caller, has_changed ? 0 : bytes,
        [&type, response, message = *std::move(done)] {
          *response = JsonResponseOf(type, message);
          return absl::OkStatus();
        },
        [response, reply = std::move(reply)](const absl::Status& status) mutable {
          reply(status.ok() ? std::move(*response) : JsonError(status));
        });
  };
}

}  // namespace cairn::server
