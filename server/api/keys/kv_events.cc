#include "server/api/keys/kv_events.h"

#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "server/api/keys/kv_json.h"
#include "server/api/shared/key_watch.h"
#include "server/wire/http/http_error.h"

namespace cairn::server {
namespace {

std::string EventText(int64_t id, const char* name, const std::string& data) {
  return absl::StrCat(id == 0 ? "" : absl::StrCat("id: ", id, "\n"), "event: ", name, "\ndata: ", data,
                      "\n\n");
}

std::string ProgressAt(int64_t revision) {
  return EventText(revision, "progress", KvJson{{"revision", std::to_string(revision)}}.dump());
}

std::string TextOf(const etcdserverpb::WatchResponse& response) {
  std::string text;
  for (int i = 0; i < response.events_size(); ++i) {
    const mvccpb::Event& event = response.events(i);
    const int64_t revision = event.kv().mod_revision();
    const bool last =
        i + 1 == response.events_size() || response.events(i + 1).kv().mod_revision() != revision;
    const bool put = event.type() == mvccpb::Event::PUT;
    JsonWriter data;
    if (put) {
      WriteKeyValue(event.kv(), data);
    } else {
      WriteKvBytes(event.kv().key(), data.BeginObject().Name("key"))
          .Name("modRevision")
          .QuotedNumber(revision)
          .EndObject();
    }
    text += EventText(last ? revision : 0, put ? "put" : "delete", data.Take());
  }
  return text;
}

// Keeps itself alive until the client has gone or the watch is over.
class EventStream final : public std::enable_shared_from_this<EventStream> {
 public:
  EventStream(Kernel& kernel, std::shared_ptr<void> place) : kernel_(kernel), place_(std::move(place)) {}

  void Begin(const KvRead& read, HttpReply reply) {
    // The connection holds the stream, and lets go of it when it ends.
    reply.WhenGone([self = shared_from_this()] { self->End(); });
    HttpResponse head;
    head.content_type = "text/event-stream";
    head.headers.emplace_back("cache-control", "no-store");
    stream_ = reply.Stream(std::move(head));
    stream_->WhenWritable([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self != nullptr && self->watch_ != nullptr) self->watch_->Resume();
    });
    after_ = read.after;
    watch_ = std::make_unique<KeyWatch>(
        kernel_, reply.caller(),
        [this](const etcdserverpb::WatchResponse& response) { return OnResponse(response); });
    watch_->Start(read.range.key, read.range.range_end, after_ ? *after_ + 1 : 0);
  }

 private:
  bool OnResponse(const etcdserverpb::WatchResponse& response) {
    if (!stream_) return true;
    if (response.canceled()) {
      // A browser reconnects with the last id. Without a new id it would get the same error forever.
      const int64_t id = response.compact_revision() > 0 ? kernel_.store_status().revision().value() : 0;
      stream_->Send(
          EventText(id, "error",
                    JsonOfError(StatusOfCanceled(response),
                                "read the keys anew, then watch from the revision of that answer")));
      // The watch cannot go from within its own response.
      kernel_.loop().Post([self = shared_from_this()] { self->End(); });
      return true;
    }
    if (response.created()) return stream_->Send(ProgressAt(after_ ? *after_ : response.header().revision()));
    if (response.events().empty()) return stream_->Send(ProgressAt(response.header().revision()));
    return stream_->Send(TextOf(response));
  }

  void End() {
    watch_.reset();
    place_.reset();
    stream_.reset();
  }

  Kernel& kernel_;
  std::shared_ptr<void> place_;
  std::optional<int64_t> after_;
  std::unique_ptr<KeyWatch> watch_;
  std::optional<HttpStream> stream_;
};

}  // namespace

void ServeKvEvents(Kernel& kernel, const KvRead& read, std::shared_ptr<void> place, HttpReply reply) {
  std::make_shared<EventStream>(kernel, std::move(place))->Begin(read, std::move(reply));
}

}  // namespace cairn::server
