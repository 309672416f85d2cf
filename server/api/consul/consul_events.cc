// GET /v1/event/list. There are never events, but watchers need their query to block.
#include <memory>
#include <string>
#include <utility>

#include "server/api/consul/consul_door.h"
#include "server/api/consul/surplus_query.h"

namespace cairn::server {
namespace {

HttpResponse NoEvents() {
  HttpResponse response = ConsulAnswer(ConsulJson::array());
  response.headers.emplace_back("X-Consul-Index", "1");
  return response;
}

}  // namespace

// A query that waits until its time is over. Its connection owns it.
class ConsulDoor::EventWait final : public std::enable_shared_from_this<EventWait> {
 public:
  EventWait(std::shared_ptr<ConsulDoor> door, Holding watch, HttpReply reply)
      : door_(std::move(door)), reply_(std::move(reply)), watch_(std::move(watch)) {
    ++door_->blocking_;
  }
  ~EventWait() { --door_->blocking_; }

  void Begin(absl::Duration wait) {
    timer_ = door_->options_.loop->After(wait, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->reply_(NoEvents());
    });
    reply_.WhenGone([self = shared_from_this()] { self->timer_.reset(); });
  }

 private:
  const std::shared_ptr<ConsulDoor> door_;
  HttpReply reply_;
  const Holding watch_;
  std::unique_ptr<Timer> timer_;
};

void ConsulDoor::ListEvents(const HttpRequest& request, HttpReply reply) {
  // Consul's index of events is an unsigned hash, not a revision. Only its presence matters.
  const std::string* index = request.Query("index");
  if (index == nullptr || index->empty() || *index == "0") return reply(NoEvents());
  absl::Duration wait;
  if (auto refused = ParseConsulWait(request, *options_.random, &wait)) return reply(*std::move(refused));
  std::optional<Holding> watch = PlaceBlockingQuery(*options_.loop, blocking_, options_.max_blocking, wait,
                                                    reply, [](HttpReply paused) { paused(NoEvents()); });
  if (watch)
    std::make_shared<EventWait>(shared_from_this(), *std::move(watch), std::move(reply))->Begin(wait);
}

}  // namespace cairn::server
