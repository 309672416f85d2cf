#include "server/api/registry/registry_routes.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/api/shared/watch_events.h"
#include "server/wire/http/message_routes.h"

namespace cairn::server {
namespace {

// The id of an event is a revision. docs/reference/http.md describes the events.
absl::Status ResumeRegistryWatch(const std::string& last_id, cairn::v1::WatchRequest* watch) {
  int64_t revision = 0;
  if (!absl::SimpleAtoi(last_id, &revision) || revision < 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("Last-Event-ID: \"", last_id, "\" is none of this watch's revisions"));
  }
  watch->set_after_revision(revision);
  return absl::OkStatus();
}

std::string HeadOfRegistryEvent(const cairn::v1::WatchResponse& response) {
  // A watch cannot resume between the parts of a full state.
  const bool has_id = !response.full_state() || response.full_state_end();
  const bool state = response.full_state() || response.full_state_end();
  return absl::StrCat(has_id ? absl::StrCat("id: ", response.header().revision(), "\n") : "", "event: ",
                      state                        ? "state"
                      : response.changes().empty() ? "progress"
                                                   : "changes",
                      "\n");
}

}  // namespace

void RegisterRegistryRoutes(HttpRouter& router, Registry& registry, JsonWorkers workers) {
  MessageRoutes<Registry> routes(router, registry, workers, "/v1/registry/", kRegistryHint);
  routes.LargeChange("register", Rule::kServiceWrite, &Registry::Register, kMaxRegistryBodyBytes);
  routes.LargeChange("heartbeat", {Rule::kServiceWrite, kNeverLimited}, &Registry::Heartbeat,
                     kMaxRegistryBodyBytes);
  routes.LargeChange("deregister", {Rule::kServiceWrite, kNeverLimited}, &Registry::Deregister,
                     kMaxRegistryBodyBytes);
  routes.Change("drain", {Rule::kServiceWrite, kNeverLimited}, &Registry::Drain);
  routes.Change("set-status", {Rule::kServiceWrite, kNeverLimited}, &Registry::SetStatus);
  routes.Change("edit", Rule::kServiceWrite, &Registry::Edit);
  routes.AddRead<v1::DiscoverRequest>(
      "discover", Rule::kServiceRead,
      [&registry, workers](v1::DiscoverRequest message, const HttpRequest&, HttpReply reply) {
        const Caller caller = reply.caller();
        registry.DiscoverEncoded(
            caller, std::move(message),
            AnswerEncodedInJson(*v1::DiscoverResponse::descriptor(), std::move(reply), workers.answers));
      });
  routes.Read("pick", Rule::kServiceRead, &Registry::Pick);
  routes.Read("services", Rule::kServiceList, &Registry::ListServices);
  routes.Read("instances", Rule::kServiceList, &Registry::ListInstances);
  routes.Read("subscribers", Rule::kServiceRead, &Registry::Subscribers);
  router.Add("GET", "/v1/registry/watch", Rule::kServiceRead,
             WatchEvents(registry, workers.answers, ResumeRegistryWatch, HeadOfRegistryEvent));
}

}  // namespace cairn::server
