#include "server/api/registry/registry_events.h"

#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/api/shared/watch_events.h"
#include "server/wire/http/http_error.h"
#include "server/wire/http/message_json.h"

namespace cairn::server {
namespace {

using cairn::v1::WatchRequest;
using cairn::v1::WatchResponse;

std::string EventOf(const std::string& serialized) {
  WatchResponse response;
  if (!response.ParseFromString(serialized)) {
    return ErrorEvent(absl::InternalError("a change cannot be shown: it is malformed"));
  }
  const bool part = response.full_state() && !response.full_state_end();
  std::string event;
  if (!part) absl::StrAppend(&event, "id: ", response.header().revision(), "\n");
  const char* name = response.full_state() || response.full_state_end() ? "state"
                     : response.changes().empty()                       ? "progress"
                                                                        : "changes";
  absl::StrAppend(&event, "event: ", name, "\ndata: ", ToJson(response), "\n\n");
  return event;
}

absl::StatusOr<WatchRequest> RequestOf(const HttpRequest& request) {
  WatchRequest watch;
  if (absl::Status status = FromQuery(request, &watch); !status.ok()) return status;
  const std::string* last = request.Header("last-event-id");
  if (last == nullptr) return watch;
  int64_t revision = 0;
  if (!absl::SimpleAtoi(*last, &revision) || revision < 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("Last-Event-ID: \"", *last, "\" is none of this watch's revisions"));
  }
  watch.set_after_revision(revision);
  return watch;
}

}  // namespace

HttpHandler RegistryEvents(Registry& registry) {
  return [&registry, texts = std::make_shared<EventTexts>(EventOf)](const HttpRequest& request,
                                                                    HttpReply reply) {
    absl::StatusOr<WatchRequest> watch_request = RequestOf(request);
    if (!watch_request.ok()) return reply(JsonError(watch_request.status()));
    const auto stream = std::make_shared<WatchEventStream>(texts);
    absl::StatusOr<std::unique_ptr<TableWatch>> watch =
        registry.Watch(*std::move(watch_request), request.peer, stream.get());
    if (!watch.ok()) return reply(JsonError(watch.status()));
    stream->Begin(*std::move(watch), std::move(reply));
  };
}

}  // namespace cairn::server
