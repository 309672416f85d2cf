#include "server/api/shared/watch_events.h"

#include "absl/strings/str_cat.h"
#include "server/wire/http/http_error.h"

namespace cairn::server {
namespace {

// Whoever is sent them gets them at about the same time.
constexpr size_t kTextsKept = 64;
constexpr size_t kTextBytesKept = 16 << 20;

}  // namespace

std::string ErrorEvent(const absl::Status& why) {
  return absl::StrCat("event: error\ndata: ", JsonOfError(why, ""), "\n\n");
}

EventTexts::Bytes EventTexts::Of(const Bytes& response) {
  const auto known = texts_.find(response.get());
  if (known != texts_.end() && known->second.response.lock() == response) return known->second.text;
  auto text = std::make_shared<const std::string>(write_(*response));
  if (texts_.size() >= kTextsKept || bytes_ + text->size() > kTextBytesKept) {
    texts_.clear();
    bytes_ = 0;
  }
  bytes_ += text->size();
  texts_[response.get()] = {response, text};
  return text;
}

bool WatchEventStream::OnResponse(std::shared_ptr<const std::string> response) {
  const EventTexts::Bytes text = texts_->Of(response);
  if (stream_) return stream_->Send(*text);
  early_ += *text;
  return true;
}

void WatchEventStream::OnEnd(absl::Status why) {
  const std::string event = ErrorEvent(why);
  if (!stream_) {
    early_ += event;
    over_ = true;
    return;
  }
  const auto self = shared_from_this();  // the connection lets go of it
  stream_->Send(event);
  stream_.reset();
}

void WatchEventStream::Begin(std::unique_ptr<TableWatch> watch, HttpReply reply) {
  watch_ = std::move(watch);
  // The connection holds the stream, and lets go of it when it ends.
  reply.WhenGone([self = shared_from_this()] {
    self->watch_.reset();
    self->stream_.reset();
  });
  HttpResponse head;
  head.content_type = "text/event-stream";
  head.headers.emplace_back("cache-control", "no-store");
  HttpStream stream = reply.Stream(std::move(head));
  stream.WhenWritable([weak = weak_from_this()] {
    const auto self = weak.lock();
    if (self != nullptr && self->watch_ != nullptr) self->watch_->Resume();
  });
  if (!early_.empty()) stream.Send(std::exchange(early_, {}));
  if (!over_) stream_ = std::move(stream);
}

}  // namespace cairn::server
