#include "server/api/config/config_routes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "server/api/shared/watch_events.h"
#include "server/wire/http/message_routes.h"

namespace cairn::server {
namespace {

// The id of an event is REVISION/VERSION. docs/reference/http.md describes the events.
absl::Status ResumeConfigWatch(const std::string& last_id, cairn::v1::WatchConfigRequest* watch) {
  if (last_id.empty()) return absl::OkStatus();
  const size_t slash = last_id.find('/');
  int64_t revision = 0;
  if (slash == std::string::npos || !absl::SimpleAtoi(last_id.substr(0, slash), &revision) || revision < 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("Last-Event-ID: \"", last_id, "\" is no id of this watch's events"));
  }
  watch->set_after_revision(revision);
  watch->set_after_version(last_id.substr(slash + 1));
  return absl::OkStatus();
}

std::string HeadOfConfigEvent(const cairn::v1::WatchConfigResponse& response) {
  // A watch can resume only after a complete response. Progress has no version, and so no id.
  const bool has_id = response.complete() && !response.version().empty();
  const bool changes = !response.items().empty() || !response.removed().empty();
  return absl::StrCat(
      has_id ? absl::StrCat("id: ", response.header().revision(), "/", response.version(), "\n") : "",
      "event: ",
      response.full_state() ? "state"
      : changes             ? "changes"
                            : "progress",
      "\n");
}

}  // namespace

void RegisterConfigRoutes(HttpRouter& router, Config& config, size_t max_request_bytes, JsonWorkers workers,
                          const StreamChecks& checks) {
  const size_t max_body_bytes = std::max(3 * max_request_bytes, HttpRouter::kDefaultMaxBodyBytes);
  MessageRoutes<Config> routes(router, config, workers, "/v1/config/",
                               "docs/openapi/config.yaml describes what is wanted");
  routes.AddRead<cairn::v1::GetConfigRequest>(
      "get", Rule::kConfigRead,
      [&config, workers](cairn::v1::GetConfigRequest message, const HttpRequest& request, HttpReply reply) {
        const Caller caller = reply.caller();
        config.GetEncoded(caller, std::move(message), request.peer,
                          AnswerEncodedInJson(*cairn::v1::GetConfigResponse::descriptor(), std::move(reply),
                                              workers.answers));
      });
  routes.Read("list", Rule::kConfigList, &Config::List);
  routes.Read("describe", Rule::kConfigRead, &Config::Describe);
  routes.Read("history", Rule::kConfigRead, &Config::History);
  routes.Read("release", Rule::kConfigRead, &Config::GetRelease);
  routes.Read("items", Rule::kConfigRead, &Config::ListItems);
  routes.Read("diff", Rule::kConfigRead, &Config::Diff);
  routes.Read("draft", Rule::kConfigDraft, &Config::GetDraft);
  routes.Read("rollout", Rule::kConfigRead, &Config::GetRollout);
  routes.Read("clients", Rule::kConfigRead, &Config::Clients);
  routes.Read("export", Rule::kConfigRead, &Config::Export);
  routes.Read("protections", Rule::kConfigList, &Config::ListProtections);
  routes.Read("waiting-drafts", Rule::kConfigList, &Config::ListWaitingDrafts);
  routes.Read("folder", Rule::kConfigList, &Config::GetFolder);
  routes.LargeChange("plan-import", Rule::kConfigRead, &Config::PlanImport, max_body_bytes);
  routes.LargeChange("check-item", Rule::kConfigRead, &Config::CheckItem, max_body_bytes);
  routes.LargeChange("edit-draft", Rule::kConfigDraft, &Config::EditDraft, max_body_bytes);
  routes.Change("reject-draft", Rule::kConfigPublish, &Config::RejectDraft);
  routes.Change("discard-draft", Rule::kConfigDraft, &Config::DiscardDraft);
  routes.Change("rebase-draft", Rule::kConfigDraft, &Config::RebaseDraft);
  routes.LargeChange("publish", Rule::kConfigPublishOrDraft, &Config::Publish, max_body_bytes);
  routes.Change("rollback", Rule::kConfigPublish, &Config::Rollback);
  routes.Change("set-retention", Rule::kConfigApprove, &Config::SetRetention);
  routes.Change("delete", Rule::kConfigApprove, &Config::Delete);
  routes.Change("promote-rollout", Rule::kConfigRollout, &Config::PromoteRollout);
  routes.Change("pause-rollout", Rule::kConfigRollout, &Config::PauseRollout);
  routes.Change("abort-rollout", Rule::kConfigRollout, &Config::AbortRollout);
  routes.Change("protect", Rule::kRoot, &Config::Protect);
  routes.Change("unprotect", Rule::kRoot, &Config::Unprotect);
  routes.Change("record-folder", Rule::kConfigPublish, &Config::RecordFolder);
  routes.Change("report", Rule::kConfigRead, &Config::Report);
  router.Add("GET", "/v1/config/watch", Rule::kConfigRead,
             WatchEvents(config, workers.answers, ResumeConfigWatch, HeadOfConfigEvent, checks));
}

}  // namespace cairn::server
