#include "server/api/config/config_events.h"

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

using cairn::v1::WatchConfigRequest;
using cairn::v1::WatchConfigResponse;

std::string EventOf(const std::string& serialized) {
  WatchConfigResponse response;
  if (!response.ParseFromString(serialized)) {
    return ErrorEvent(absl::InternalError("a change cannot be shown: it is malformed"));
  }
  std::string event;
  // Progress has no version: whoever resumes does so behind the last event that had one.
  if (response.complete() && !response.version().empty()) {
    absl::StrAppend(&event, "id: ", response.header().revision(), "/", response.version(), "\n");
  }
  const char* name = response.full_state()                                    ? "state"
                     : response.items().empty() && response.removed().empty() ? "progress"
                                                                              : "changes";
  absl::StrAppend(&event, "event: ", name, "\ndata: ", ToJson(response), "\n\n");
  return event;
}

absl::StatusOr<WatchConfigRequest> RequestOf(const HttpRequest& request) {
  WatchConfigRequest watch;
  if (absl::Status status = FromQuery(request, &watch); !status.ok()) return status;
  const std::string* last = request.Header("last-event-id");
  if (last == nullptr || last->empty()) return watch;
  const size_t slash = last->find('/');
  int64_t revision = 0;
  if (slash == std::string::npos || !absl::SimpleAtoi(last->substr(0, slash), &revision) || revision < 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("Last-Event-ID: \"", *last, "\" is no id of this watch's events"));
  }
  watch.set_after_revision(revision);
  watch.set_after_version(last->substr(slash + 1));
  return watch;
}

}  // namespace

HttpHandler ConfigEvents(Config& config) {
  return
      [&config, texts = std::make_shared<EventTexts>(EventOf)](const HttpRequest& request, HttpReply reply) {
        absl::StatusOr<WatchConfigRequest> watch_request = RequestOf(request);
        if (!watch_request.ok()) return reply(JsonError(watch_request.status()));
        const auto stream = std::make_shared<WatchEventStream>(texts);
        absl::StatusOr<std::unique_ptr<TableWatch>> watch =
            config.Watch(*std::move(watch_request), request.peer, stream.get());
        if (!watch.ok()) return reply(JsonError(watch.status()));
        stream->Begin(*std::move(watch), std::move(reply));
      };
}

}  // namespace cairn::server
