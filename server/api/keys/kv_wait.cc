#include "server/api/keys/kv_wait.h"

#include <optional>
#include <utility>

#include "server/api/shared/key_watch.h"
#include "server/wire/http/http_error.h"

namespace cairn::server {
namespace {

// Owned by its connection until it is answered.
class HeldRead final : public std::enable_shared_from_this<HeldRead> {
 public:
  HeldRead(Kernel& kernel, KvRead read, const mvccpb::KeyValue* kv, int64_t revision,
           std::shared_ptr<void> place, HttpReply reply)
      : kernel_(kernel),
        read_(std::move(read)),
        revision_(revision),
        place_(std::move(place)),
        reply_(std::move(reply)) {
    if (kv != nullptr) kv_ = *kv;
  }

  void Start(int64_t from_revision) {
    reply_->WhenGone([self = shared_from_this()] { self->End(); });
    timer_ = kernel_.loop().After(read_.wait, [self = weak_from_this()] {
      if (const auto held = self.lock()) held->OnTimeout();
    });
    watch_ = std::make_unique<KeyWatch>(kernel_, reply_->caller(),
                                        [this](const etcdserverpb::WatchResponse& response) {
                                          OnResponse(response);
                                          return true;
                                        });
    watch_->Start(read_.range.key, "", from_revision);
  }

 private:
  void OnResponse(const etcdserverpb::WatchResponse& response) {
    if (answered_) return;
    if (response.canceled()) {
      if (response.compact_revision() == 0) return Answer(JsonError(StatusOfCanceled(response)));
      return AnswerKey();  // what there is now is newer than what the client has seen
    }
    if (response.events().empty()) return;
    const mvccpb::Event& event = *response.events().rbegin();
    kv_.reset();
    if (event.type() == mvccpb::Event::PUT) kv_ = event.kv();
    revision_ = event.kv().mod_revision();
    AnswerKey();
  }

  void AnswerKey() {
    read_.if_none_match.reset();
    Answer(AnswerOfKey(read_, kv_ ? &*kv_ : nullptr, revision_));
  }

  void OnTimeout() {
    if (!kv_) return Answer(AnswerOfKey(read_, nullptr, revision_));
    read_.if_none_match = TagCondition{.any = true, .revisions = {}};
    Answer(AnswerOfKey(read_, &*kv_, revision_));
  }

  // The watch cannot go from within its own response.
  void Answer(HttpResponse response) {
    if (std::exchange(answered_, true)) return;
    kernel_.loop().Post([self = shared_from_this(), response = std::move(response)]() mutable {
      std::optional<HttpReply> reply = std::exchange(self->reply_, std::nullopt);
      self->End();
      if (reply) (*reply)(std::move(response));
    });
  }

  void End() {
    answered_ = true;
    watch_.reset();
    timer_.reset();
    place_.reset();
  }

  Kernel& kernel_;
  KvRead read_;
  std::optional<mvccpb::KeyValue> kv_;
  int64_t revision_;
  std::shared_ptr<void> place_;
  std::optional<HttpReply> reply_;
  std::unique_ptr<KeyWatch> watch_;
  std::unique_ptr<Timer> timer_;
  bool answered_ = false;
};

}  // namespace

void WaitForKey(Kernel& kernel, KvRead read, const mvccpb::KeyValue* kv, int64_t revision,
                std::shared_ptr<void> place, HttpReply reply) {
  const int64_t mod_revision = kv == nullptr ? 0 : kv->mod_revision();
  const bool known = read.if_none_match && read.if_none_match->Matches(mod_revision);
  const bool unseen = read.after && mod_revision > *read.after;
  if ((read.if_none_match && !known) || unseen) return reply(AnswerOfKey(read, kv, revision));
  const int64_t from = read.after && !known ? *read.after + 1 : revision + 1;
  std::make_shared<HeldRead>(kernel, std::move(read), kv, revision, std::move(place), std::move(reply))
      ->Start(from);
}

}  // namespace cairn::server
