// One answer of server-sent events that watches feed. It keeps itself alive until the client leaves or it
// ends.
//
// A host that hangs closes no connection. A client can therefore ask for the event `ping`, and answers it by
// repeating its last report.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_SHARED_SERVER_SENT_EVENTS_H_
#define CAIRN_SERVER_API_SHARED_SERVER_SENT_EVENTS_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "server/core/kernel/leader_needs.h"
#include "server/loop/ports.h"
#include "server/wire/http/http_reply.h"

namespace cairn::server {

// The event `error`.
std::string ErrorEvent(const absl::Status& why);

// A route offers the checks whose fields are not null.
struct StreamChecks {
  // Returns those that the request asks for, with `?pings=true` and the header `hasleader: true`. Removes the
  // parameter. UNAVAILABLE: the request needs a leader, and this member has none.
  absl::StatusOr<StreamChecks> AskedBy(HttpRequest* request) const;

  Loop* pings = nullptr;
  std::shared_ptr<LeaderNeeds> leader = nullptr;
  bool is_resumed = false;
};

class ServerSentEvents : public std::enable_shared_from_this<ServerSentEvents> {
 public:
  explicit ServerSentEvents(StreamChecks checks) : checks_(std::move(checks)) {}
  virtual ~ServerSentEvents() = default;

  void Begin(HttpReply reply);
  // Text that comes before Begin() waits. After false, wait for OnWritable().
  bool Send(std::string text);
  // Sends the event `error`. It may destroy the stream.
  void End(const absl::Status& why);

  // As TableWatchSink::CheckPeer() and OnReport().
  bool AnswersPings();
  void NoteReport();

 private:
  virtual void OnWritable() = 0;
  // Must end the watches.
  virtual void OnClosed() = 0;
  void Close();

  const StreamChecks checks_;
  std::unique_ptr<LeaderNeeds::Need> need_;
  std::optional<HttpStream> stream_;
  std::string early_;
  bool is_over_ = false;
  // A client that is still starting has no report to repeat, and gets no ping.
  absl::Duration next_ping_at_ = absl::InfiniteDuration();
  absl::Duration overdue_at_ = absl::InfiniteDuration();
  absl::Duration event_at_ = -absl::InfiniteDuration();
  std::unique_ptr<Timer> ping_limit_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_SHARED_SERVER_SENT_EVENTS_H_
