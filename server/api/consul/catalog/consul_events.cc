// GET /v1/event/list. There are never events, but watchers need their query to block.
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "server/api/consul/catalog/read_routes.h"
#include "server/api/consul/shared/consul_query.h"

namespace cairn::server {
namespace {

HttpResponse NoEvents() {
  HttpResponse response = ConsulAnswer(ConsulJson::array());
  response.headers.emplace_back("X-Consul-Index", "1");
  return response;
}

class EventQuery final : public BlockingQuery {
 public:
  explicit EventQuery(std::shared_ptr<BlockingQueries> all) : BlockingQuery(std::move(all)) {}

 private:
  void Watch() override {}
  void Answer(HttpReply reply) override { reply(NoEvents()); }
};

void ListConsulEvents(const ConsulReaderPtr& reader, const ConsulOptionsPtr& options,
                      const HttpRequest& request, HttpReply reply) {
  // Consul's index of events is an unsigned hash, not a revision. Only its presence matters.
  const std::string* index = request.Query("index");
  if (index == nullptr || index->empty() || *index == "0") return reply(NoEvents());
  ConsulQuery query;
  if (auto refused = ParseConsulWait(request, *options->random, &query.wait))
    return reply(*std::move(refused));
  std::make_shared<EventQuery>(reader->blocking())->Start(query, std::move(reply));
}

}  // namespace

void AddEventRoutes(HttpRouter& router, const ConsulReaderPtr& reader, const ConsulOptionsPtr& options) {
  // spring-cloud-consul asks for the second path.
  for (const char* path : {"/v1/event/list", "/v1/events"})
    router.Add("GET", path, Rule::kLogin, std::bind_front(ListConsulEvents, reader, options));
}

}  // namespace cairn::server
