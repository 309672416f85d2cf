// Watches whose responses come as shared, serialized messages, as server-sent events (text/event-stream).
// A response is written as text when the first watch is sent it, and all that are sent the same share that.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_SHARED_WATCH_EVENTS_H_
#define CAIRN_SERVER_API_SHARED_WATCH_EVENTS_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/lifetime.h"
#include "server/api/shared/server_sent_events.h"
#include "server/api/shared/shared_answers.h"
#include "server/core/kernel/table_watch.h"
#include "server/wire/http/http_error.h"
#include "server/wire/http/http_router.h"
#include "server/wire/http/message_json.h"
#include "server/wire/http/message_writer.h"
#include "server/wire/rpc/request_worker.h"

namespace cairn::server {

struct WrittenEvent {
  std::shared_ptr<const std::string> response;  // Its address is the key, so no other response may get that.
  std::string text;
};
inline size_t PrepareForSharing(WrittenEvent& event) {
  return event.response->size() + event.text.capacity();
}

// The texts of one route.
struct EventTexts {
  static constexpr size_t kBytesKept = 16 << 20;  // All watches get a response at about the same time.

  static AnswerKey KeyOf(const std::string* response) {
    return {.question = absl::StrCat(absl::Hex(response))};
  }
  // Writes the text unless it has it.
  std::shared_ptr<const WrittenEvent> Of(const std::shared_ptr<const std::string>& response);

  std::function<std::string(const std::string& response)> write;
  SharedAnswers<WrittenEvent> written = SharedAnswers<WrittenEvent>(kBytesKept);
};

// The stream of one watch.
class WatchEventStream final : public TableWatchSink, public ServerSentEvents {
 public:
  WatchEventStream(std::shared_ptr<EventTexts> texts, rpc::RequestWorker& worker, const Caller& caller,
                   StreamChecks checks)
      : ServerSentEvents(std::move(checks)), texts_(std::move(texts)), worker_(worker), caller_(caller) {}

  bool OnResponse(std::shared_ptr<const std::string> response) override;
  void OnEnd(absl::Status why) override { End(why); }
  bool CheckPeer() override { return AnswersPings(); }
  void OnReport() override { NoteReport(); }

  void set_watch(std::unique_ptr<TableWatch> watch) { watch_ = std::move(watch); }

 private:
  void OnText(const absl::StatusOr<std::shared_ptr<const WrittenEvent>>& event);
  void OnWritable() override;
  void OnClosed() override { watch_.reset(); }

  const std::shared_ptr<EventTexts> texts_;
  rpc::RequestWorker& worker_;
  const Caller caller_;
  bool awaits_text_ = false;
  std::unique_ptr<TableWatch> watch_;
  Lifetime lifetime_;
};

// Returns the handler of a route that streams service.Watch(). `resume` reads the header Last-Event-ID into
// the request. `head` returns the lines "id" and "event" for a response. `service` and `worker` are borrowed.
template <typename Service, typename Request, typename Response>
HttpHandler WatchEvents(Service& service, rpc::RequestWorker& worker,
                        absl::Status (*resume)(const std::string& last_id, Request* request),
                        std::string (*head)(const Response& response), const StreamChecks& offered = {}) {
  const auto texts = std::make_shared<EventTexts>();
  texts->write = [head](const std::string& serialized) {
    Response response;
    std::optional<std::string> text;
    if (response.ParseFromString(serialized))
      text = WriteMessageJson(*Response::descriptor(), serialized, JsonForm::kCairn,
                              head(response) + "data: ", "\n\n");
    return text ? *std::move(text)
                : ErrorEvent(absl::InternalError("a change cannot be shown: it is malformed"));
  };
  return [&service, &worker, resume, texts, offered](HttpRequest http, HttpReply reply) {
    const absl::StatusOr<StreamChecks> checks = offered.AskedBy(&http);
    if (!checks.ok()) return reply(JsonError(checks.status()));
    const auto request = std::make_shared<Request>();
    absl::Status status = FromQuery(http, request.get());
    const std::string* last_id = http.Header("last-event-id");
    if (status.ok() && last_id != nullptr) status = resume(*last_id, request.get());
    if (!status.ok()) return reply(JsonError(status));
    const Caller caller = reply.caller();
    service.AuthorizeWatch(
        caller, *request,
        [&service, &worker, texts, request, checks = *checks, peer = http.peer,
         reply = std::move(reply)](const absl::Status& allowed) mutable {
          if (!allowed.ok()) return reply(JsonError(allowed));
          const auto stream = std::make_shared<WatchEventStream>(texts, worker, reply.caller(), checks);
          auto watch = service.Watch(reply.caller(), std::move(*request), std::move(peer), stream.get());
          if (!watch.ok()) return reply(JsonError(watch.status()));
          stream->set_watch(*std::move(watch));
          stream->Begin(std::move(reply));
        });
  };
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_WATCH_EVENTS_H_
