// Configurations as cairn.v1.Config and over HTTP. A learner serves their stale reads and watches.
#include "server/api/shared/protocol.h"

#include "server/api/config/config_routes.h"
#include "server/api/shared/service_door.h"

namespace cairn::server {
namespace {

std::unique_ptr<Api> StartConfig(const ApiContext& context, Listeners& listeners) {
  rpc::Server& server = listeners.grpc();
  Config& config = context.config;
  using Get = cairn::v1::GetConfigRequest;
  server.AddUnary<Get>("/cairn.v1.Config/GetConfig", Rule::kConfigRead,
                       [&config](rpc::CallPtr call, Get& request) {
                         Get taken;
                         taken.Swap(&request);
                         std::string peer(call->peer());
                         const Caller caller = call->caller();
                         config.GetEncoded(caller, std::move(taken), std::move(peer),
                                           [call = std::move(call)](absl::StatusOr<std::string> response) {
                                             if (!response.ok()) return Fail(*call, response.status());
                                             call->Respond(*std::move(response));
                                           });
                       });
  AddQueuedMethod(server, config, "/cairn.v1.Config/EditDraft", Rule::kConfigDraft, &Config::EditDraft);
  AddMethod(server, config, "/cairn.v1.Config/GetDraft", Rule::kConfigDraft, &Config::GetDraft);
  AddMethod(server, config, "/cairn.v1.Config/RejectDraft", Rule::kConfigPublish, &Config::RejectDraft);
  AddMethod(server, config, "/cairn.v1.Config/DiscardDraft", Rule::kConfigDraft, &Config::DiscardDraft);
  AddMethod(server, config, "/cairn.v1.Config/RebaseDraft", Rule::kConfigDraft, &Config::RebaseDraft);
  AddQueuedMethod(server, config, "/cairn.v1.Config/Publish", Rule::kConfigPublishOrDraft, &Config::Publish);
  AddQueuedMethod(server, config, "/cairn.v1.Config/Rollback", Rule::kConfigPublish, &Config::Rollback);
  AddQueuedMethod(server, config, "/cairn.v1.Config/PlanImport", Rule::kConfigRead, &Config::PlanImport);
  AddQueuedMethod(server, config, "/cairn.v1.Config/ExportConfig", Rule::kConfigRead, &Config::Export);
  AddQueuedMethod(server, config, "/cairn.v1.Config/CheckItem", Rule::kConfigRead, &Config::CheckItem);
  AddMethod(server, config, "/cairn.v1.Config/ListConfigs", Rule::kConfigList, &Config::List);
  AddMethod(server, config, "/cairn.v1.Config/DescribeConfig", Rule::kConfigRead, &Config::Describe);
  AddMethod(server, config, "/cairn.v1.Config/SetRetention", Rule::kConfigApprove, &Config::SetRetention);
  AddMethod(server, config, "/cairn.v1.Config/DeleteConfig", Rule::kConfigApprove, &Config::Delete);
  AddMethod(server, config, "/cairn.v1.Config/History", Rule::kConfigRead, &Config::History);
  AddMethod(server, config, "/cairn.v1.Config/GetRelease", Rule::kConfigRead, &Config::GetRelease);
  AddMethod(server, config, "/cairn.v1.Config/ListConfigItems", Rule::kConfigRead, &Config::ListItems);
  AddMethod(server, config, "/cairn.v1.Config/DiffReleases", Rule::kConfigRead, &Config::Diff);
  AddMethod(server, config, "/cairn.v1.Config/GetRollout", Rule::kConfigRead, &Config::GetRollout);
  AddMethod(server, config, "/cairn.v1.Config/PromoteRollout", Rule::kConfigRollout, &Config::PromoteRollout);
  AddMethod(server, config, "/cairn.v1.Config/PauseRollout", Rule::kConfigRollout, &Config::PauseRollout);
  AddMethod(server, config, "/cairn.v1.Config/AbortRollout", Rule::kConfigRollout, &Config::AbortRollout);
  AddMethod(server, config, "/cairn.v1.Config/ReportConfig", Rule::kConfigRead, &Config::Report);
  AddMethod(server, config, "/cairn.v1.Config/ListConfigClients", Rule::kConfigRead, &Config::Clients);
  AddMethod(server, config, "/cairn.v1.Config/Protect", Rule::kRoot, &Config::Protect);
  AddMethod(server, config, "/cairn.v1.Config/Unprotect", Rule::kRoot, &Config::Unprotect);
  AddMethod(server, config, "/cairn.v1.Config/ListProtections", Rule::kConfigList, &Config::ListProtections);
  AddMethod(server, config, "/cairn.v1.Config/ListWaitingDrafts", Rule::kConfigList,
            &Config::ListWaitingDrafts);
  AddMethod(server, config, "/cairn.v1.Config/RecordFolder", Rule::kConfigPublish, &Config::RecordFolder);
  AddMethod(server, config, "/cairn.v1.Config/GetFolder", Rule::kConfigList, &Config::GetFolder);
  AddWatch<cairn::v1::WatchConfigRequest>(server, config, "/cairn.v1.Config/WatchConfig", Rule::kConfigRead,
                                          context.leader_needs);
  for (HttpRouter* router : listeners.cairn_http())
    RegisterConfigRoutes(*router, config, context.options.max_request_bytes,
                         {server.request_worker(), listeners.answer_worker()},
                         {&context.kernel.loop(), context.leader_needs});
  return nullptr;
}

}  // namespace

extern const Protocol kConfigProtocol{.start = StartConfig};

}  // namespace cairn::server
