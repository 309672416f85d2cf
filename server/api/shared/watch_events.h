// Watches whose responses come as shared, serialized messages, as server-sent events (text/event-stream).
// A response is written as text when the first watch is sent it, and all that are sent the same share that.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_SHARED_WATCH_EVENTS_H_
#define CAIRN_SERVER_API_SHARED_WATCH_EVENTS_H_

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "server/core/kernel/table_watch.h"
#include "server/wire/http/http_reply.h"

namespace cairn::server {

// The event `error`.
std::string ErrorEvent(const absl::Status& why);

class EventTexts {
 public:
  using Bytes = std::shared_ptr<const std::string>;
  using Write = std::function<std::string(const std::string& response)>;

  explicit EventTexts(Write write) : write_(std::move(write)) {}

  Bytes Of(const Bytes& response);

 private:
  struct Text {
    std::weak_ptr<const std::string> response;  // another may have its address later
    Bytes text;
  };
  const Write write_;
  std::map<const std::string*, Text> texts_;  // few
  size_t bytes_ = 0;                          // put there since it was empty
};

// One of them. Keeps itself alive until the client has gone or the watch is over.
class WatchEventStream final : public TableWatchSink, public std::enable_shared_from_this<WatchEventStream> {
 public:
  explicit WatchEventStream(std::shared_ptr<EventTexts> texts) : texts_(std::move(texts)) {}

  // What comes before the stream begins waits in here: the service may answer while the watch is made.
  bool OnResponse(std::shared_ptr<const std::string> response) override;
  void OnEnd(absl::Status why) override;

  void Begin(std::unique_ptr<TableWatch> watch, HttpReply reply);

 private:
  const std::shared_ptr<EventTexts> texts_;
  std::unique_ptr<TableWatch> watch_;
  std::optional<HttpStream> stream_;
  std::string early_;
  bool over_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_WATCH_EVENTS_H_
