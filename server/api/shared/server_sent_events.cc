#include "server/api/shared/server_sent_events.h"

#include "absl/strings/str_cat.h"
#include "server/core/kernel/client_status.h"
#include "server/wire/http/http_error.h"

namespace cairn::server {
namespace {

// As over gRPC.
constexpr absl::Duration kPingAfterSilence = absl::Seconds(10);
constexpr absl::Duration kPingIsOverdue = absl::Seconds(3);
constexpr absl::Duration kPingTimeLimit = absl::Seconds(20);
// A rollout blames a release for a crash within this time.
constexpr absl::Duration kProbesAfterEvent = absl::Seconds(5);

}  // namespace

std::string ErrorEvent(const absl::Status& why) {
  return absl::StrCat("event: error\ndata: ", JsonOfError(why, ""), "\n\n");
}

absl::StatusOr<StreamChecks> StreamChecks::AskedBy(HttpRequest* request) const {
  StreamChecks asked{.is_resumed = request->Header("last-event-id") != nullptr};
  if (const std::string* wish = request->Query("pings"); wish != nullptr && pings != nullptr) {
    if (*wish != "true" && *wish != "false")
      return absl::InvalidArgumentError("?pings must be true or false");
    if (*wish == "true") asked.pings = pings;
    std::erase_if(request->query, [](const auto& parameter) { return parameter.first == "pings"; });
  }
  if (const std::string* wish = request->Header("hasleader"); wish != nullptr && *wish == "true")
    asked.leader = leader;
  if (asked.leader != nullptr && !leader->has_leader()) return StatusOf(ClientError::kNoLeader);
  return asked;
}

void ServerSentEvents::Begin(HttpReply reply) {
  // The connection holds the stream through this callback.
  reply.WhenGone([self = shared_from_this()] { self->Close(); });
  HttpResponse head;
  head.content_type = "text/event-stream";
  head.headers.emplace_back("cache-control", "no-store");
  HttpStream stream = reply.Stream(std::move(head));
  stream.WhenWritable([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->OnWritable();
  });
  if (!early_.empty()) stream.Send(std::exchange(early_, {}));
  if (is_over_) return;
  stream_ = std::move(stream);
  if (checks_.leader != nullptr)
    need_ = checks_.leader->Add([this] { End(StatusOf(ClientError::kNoLeader)); });
  if (checks_.is_resumed) NoteReport();
}

bool ServerSentEvents::Send(std::string text) {
  if (checks_.pings != nullptr && text.starts_with("id: ")) event_at_ = checks_.pings->Now();
  if (stream_.has_value()) return stream_->Send(std::move(text));
  if (!is_over_) early_ += text;
  return true;
}

void ServerSentEvents::End(const absl::Status& why) {
  const auto self = shared_from_this();
  Send(ErrorEvent(why));
  Close();
}

void ServerSentEvents::Close() {
  is_over_ = true;
  need_.reset();
  ping_limit_.reset();
  OnClosed();
  stream_.reset();
}

bool ServerSentEvents::AnswersPings() {
  if (checks_.pings == nullptr) return true;
  const absl::Duration now = checks_.pings->Now();
  // A proxy such as HAProxy notices a dead client only when it writes. A comment needs no answer.
  if (now - event_at_ < kProbesAfterEvent) Send(":\n\n");
  if (now < next_ping_at_) return now < overdue_at_;
  // Repeat the ping, because the answer is a request of its own and can get lost.
  next_ping_at_ = now + kPingIsOverdue / 2;
  Send("event: ping\ndata: {}\n\n");
  if (ping_limit_ == nullptr) {
    overdue_at_ = now + kPingIsOverdue;
    ping_limit_ = checks_.pings->After(kPingTimeLimit, [this] {
      End(absl::UnavailableError(
          "the client has not answered a ping: watch again, and repeat the last report at each ping"));
    });
  }
  return now < overdue_at_;
}

void ServerSentEvents::NoteReport() {
  if (checks_.pings == nullptr) return;
  next_ping_at_ = checks_.pings->Now() + kPingAfterSilence;
  overdue_at_ = absl::InfiniteDuration();
  ping_limit_.reset();
}

}  // namespace cairn::server
