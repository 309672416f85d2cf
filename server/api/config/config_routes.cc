#include "server/api/config/config_routes.h"

#include <algorithm>
#include <utility>

#include "server/api/config/config_events.h"
#include "server/wire/http/message_routes.h"

namespace cairn::server {

void RegisterConfigRoutes(HttpRouter& router, Config& config, size_t max_request_bytes) {
  const size_t max_body_bytes = std::max(3 * max_request_bytes, HttpRouter::kDefaultMaxBodyBytes);
  MessageRoutes<Config> routes(router, config, "/v1/config/",
                               "docs/openapi/config.yaml describes what is wanted");
  routes.AddRead<cairn::v1::GetConfigRequest>(
      "get", [&config](cairn::v1::GetConfigRequest message, const HttpRequest& request, HttpReply reply) {
        config.Get(std::move(message), request.peer,
                   AnswerInJson<cairn::v1::GetConfigResponse>(std::move(reply)));
      });
  routes.Read("list", &Config::List);
  routes.Read("describe", &Config::Describe);
  routes.Read("history", &Config::History);
  routes.Read("release", &Config::GetRelease);
  routes.Read("diff", &Config::Diff);
  routes.Read("draft", &Config::GetDraft);
  routes.Read("rollout", &Config::GetRollout);
  routes.Read("clients", &Config::Clients);
  routes.Change("edit-draft", &Config::EditDraft, max_body_bytes);
  routes.Change("discard-draft", &Config::DiscardDraft);
  routes.Change("publish", &Config::Publish, max_body_bytes);
  routes.Change("rollback", &Config::Rollback);
  routes.Change("set-retention", &Config::SetRetention);
  routes.Change("delete", &Config::Delete);
  routes.Change("promote-rollout", &Config::PromoteRollout);
  routes.Change("abort-rollout", &Config::AbortRollout);
  routes.Change("report", &Config::Report);
  router.Add("GET", "/v1/config/watch", ConfigEvents(config));
}

}  // namespace cairn::server
