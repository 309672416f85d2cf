#include "server/api/v2keys/v2_watch.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "proto/etcd/kv.pb.h"
#include "server/api/v2keys/v2_answer.h"
#include "server/api/v2keys/v2_reader.h"

namespace cairn::server {
namespace {

constexpr int kEventIndexCleared = 401;

internal::V2Node NodeOf(const V2Event& event, bool dir, const mvccpb::KeyValue& kv) {
  internal::V2Node node;
  node.set_path(event.path);
  node.set_dir(dir);
  node.set_created(kv.create_revision());
  node.set_modified(kv.mod_revision());
  if (!dir) node.set_value(kv.value());
  return node;
}

// When what stood there before would have expired; 0: it would have stayed.
int64_t FormerExpiry(Kernel& kernel, const Caller& caller, const V2Event& event,
                     const mvccpb::KeyValue& former) {
  if (event.previous_mark.main.value() == 0) return 0;
  const std::shared_ptr<const std::string> bytes =
      kernel.KeyValueAt(caller, storage::Space::kSystem, event.previous_mark);
  mvccpb::KeyValue record;
  internal::V2Mark mark;
  if (bytes == nullptr || !record.ParseFromString(*bytes) || !mark.ParseFromString(record.value())) return 0;
  return mark.lease() == former.lease() ? mark.expires_ms() : 0;
}

std::string TextOfV2Event(Kernel& kernel, const Caller& caller, const V2Event& event) {
  std::optional<internal::V2Node> previous;
  mvccpb::KeyValue former;
  if (event.previous.main.value() != 0) {
    const storage::Space space = event.previous_dir ? storage::Space::kSystem : storage::Space::kEtcd;
    const std::shared_ptr<const std::string> bytes = kernel.KeyValueAt(caller, space, event.previous);
    if (bytes != nullptr && former.ParseFromString(*bytes)) {
      previous = NodeOf(event, event.previous_dir, former);
      previous->set_expires_ms(FormerExpiry(kernel, caller, event, former));
    }
  }
  internal::V2Node node;
  if (event.is_delete) {
    node.set_path(event.path);
    node.set_dir(event.dir);
    node.set_created(former.create_revision());
    node.set_modified(event.revision.value());
  } else {
    mvccpb::Event parsed;
    CAIRN_CHECK(parsed.ParseFromString(*event.wire)) << "an event that was applied does not parse";
    node = NodeOf(event, event.dir, parsed.kv());
    node.set_expires_ms(event.expires_ms);
  }
  return V2ChangeText(event.action, &node, previous.has_value() ? &*previous : nullptr);
}

// Owned by its connection until it is answered, or the stream ends.
class Waiting final : public V2Events::Watcher, public std::enable_shared_from_this<Waiting> {
 public:
  Waiting(Kernel& kernel, V2Events& events, const V2Request& request, int64_t began, Holding watch,
          HttpReply reply)
      : kernel_(kernel),
        caller_(reply.caller()),
        watch_(std::move(watch)),
        events_(events),
        path_(request.path),
        needs_(V2ReadNeeds(request.path)),
        recursive_(request.recursive),
        one_(!request.stream),
        began_(began),
        reply_(std::move(reply)) {}

  // With the events from there on that are known; 0: none of them.
  void Begin(storage::Revision from) {
    reply_->WhenGone([self = shared_from_this()] { self->End(); });
    if (!one_) BeginStream();
    next_ = from;
    if (from != storage::Revision(0)) SendKnown();
    if (!reply_) return;
    place_ = events_.Add(path_, recursive_, this);
    // Nothing has been to tell yet. The head goes out at once, as etcd's does: a client that gives up waits
    // for a body then, and takes neither the member nor the connection for broken.
    if (!stream_) BeginStream();
  }

  void OnEvent(const V2Event& event, std::string* text) override {
    if (behind_ || event.revision < next_) return;
    if (!MayRead()) return stream_ ? End() : Answer(V2ErrorAnswer(kernel_, ClientError::kPermissionDenied));
    if (!stream_) return Answer(V2Answer(kernel_, 200, TextOfV2Event(kernel_, caller_, event), began_));
    sent_there_ = event.revision == next_ ? sent_there_ + 1 : 1;
    next_ = event.revision;
    if (text->empty()) *text = TextOfV2Event(kernel_, caller_, event);
    const auto self = shared_from_this();  // the connection may go while it is sent
    behind_ = !stream_->Send(*text);
    if (one_) End();
  }

  // There is no error after the head: etcd's answer is without a body then, too.
  void OnCleared() override { End(); }

 private:
  // V2Events hears of all keys, and the wait may be older than `auth enable`.
  bool MayRead() const {
    return std::ranges::all_of(
        needs_, [this](const storage::OwnedNeed& need) { return kernel_.Check(caller_, need.view()).ok(); });
  }

  void BeginStream() {
    stream_ = reply_->Stream(V2Head(kernel_, began_));
    stream_->WhenWritable([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr || !std::exchange(self->behind_, false)) return;
      if (!self->SendKnown()) self->End();
    });
  }

  // From where it is, until the client takes no more. False: what follows there is no longer known.
  bool SendKnown() {
    const storage::Revision begin = next_;
    int sent_before = sent_there_;  // there may be several of one revision
    return events_.Visit(path_, recursive_, begin, [&](const V2Event& event) {
      if (event.revision == begin && sent_before > 0) {
        --sent_before;
        return true;
      }
      std::string text;
      OnEvent(event, &text);
      return reply_.has_value() && !behind_;
    });
  }

  void Answer(HttpResponse response) {
    const auto self = shared_from_this();  // the connection lets go of it
    std::optional<HttpReply> reply = std::exchange(reply_, std::nullopt);
    End();
    if (reply) (*reply)(std::move(response));
  }

  void End() {
    const auto self = shared_from_this();
    place_.reset();
    stream_.reset();
    reply_.reset();
  }

  Kernel& kernel_;
  const Caller caller_;
  const Holding watch_;
  V2Events& events_;
  const std::string path_;
  const std::vector<storage::OwnedNeed> needs_;
  const bool recursive_;
  const bool one_;       // one event is all that is asked for
  const int64_t began_;  // the index when it was asked
  std::optional<HttpReply> reply_;
  std::optional<HttpStream> stream_;
  std::shared_ptr<void> place_;
  bool behind_ = false;     // the client takes no more for now
  storage::Revision next_;  // of the next event, or of the last one that was sent
  int sent_there_ = 0;      // of that revision
};

}  // namespace

void ServeV2Watch(Kernel& kernel, V2Events& events, const V2Request& request, Holding watch,
                  HttpReply reply) {
  const int64_t now = kernel.store_status().revision().value();
  const auto from =
      static_cast<int64_t>(std::min<uint64_t>(request.wait_index, std::numeric_limits<int64_t>::max()));
  if (from != 0 && storage::Revision(from) < events.known_from()) {
    return reply(
        V2ErrorAnswer(kernel,
                      V2Error{kEventIndexCleared, absl::StrCat("the requested history has been cleared [",
                                                               events.known_from().value(), "/", from, "]")},
                      now));
  }
  std::make_shared<Waiting>(kernel, events, request, now, std::move(watch), std::move(reply))
      ->Begin(storage::Revision(from));
}

}  // namespace cairn::server
