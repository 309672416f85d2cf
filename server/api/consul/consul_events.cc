// GET /v1/event/list. There are never events, but watchers need their query to block.
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/api/consul/consul_query.h"
#include "server/api/consul/read_routes.h"

namespace cairn::server {
namespace {

HttpResponse NoEvents() {
  HttpResponse response = ConsulAnswer(ConsulJson::array());
  response.headers.emplace_back("X-Consul-Index", "1");
  return response;
}

// A query that waits until its time is over. Its connection owns it.
class EventWait final : public std::enable_shared_from_this<EventWait> {
 public:
  EventWait(std::unique_ptr<ConsulReader::BlockingPlace> place, HttpReply reply)
      : reply_(std::move(reply)), place_(std::move(place)) {}

  void Begin(Loop& loop, absl::Duration wait) {
    timer_ = loop.After(wait, [weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->reply_(NoEvents());
    });
    reply_.WhenGone([self = shared_from_this()] { self->timer_.reset(); });
  }

 private:
  HttpReply reply_;
  const std::unique_ptr<ConsulReader::BlockingPlace> place_;
  std::unique_ptr<Timer> timer_;
};

void ListConsulEvents(const ConsulReaderPtr& reader, const ConsulOptionsPtr& options,
                      const HttpRequest& request, HttpReply reply) {
  // Consul's index of events is an unsigned hash, not a revision. Only its presence matters.
  const std::string* index = request.Query("index");
  if (index == nullptr || index->empty() || *index == "0") return reply(NoEvents());
  absl::Duration wait;
  if (auto refused = ParseConsulWait(request, *options->random, &wait)) return reply(*std::move(refused));
  auto place = reader->PlaceQuery(wait, reply, [](HttpReply paused) { paused(NoEvents()); });
  if (place != nullptr)
    std::make_shared<EventWait>(std::move(place), std::move(reply))->Begin(*options->loop, wait);
}

}  // namespace

void AddEventRoutes(HttpRouter& router, const ConsulReaderPtr& reader, const ConsulOptionsPtr& options) {
  // spring-cloud-consul asks for the second path.
  for (const char* path : {"/v1/event/list", "/v1/events"})
    router.Add("GET", path, Rule::kLogin, std::bind_front(ListConsulEvents, reader, options));
}

}  // namespace cairn::server
