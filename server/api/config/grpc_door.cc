#include "server/api/config/grpc_door.h"

#include <memory>
#include <string>
#include <utility>

#include "server/api/shared/service_door.h"

namespace cairn::server {

void RegisterConfigDoor(rpc::Server& server, Config& config, const std::shared_ptr<LeaderNeeds>& needs) {
  using Get = cairn::v1::GetConfigRequest;
  server.AddUnary<Get>("/cairn.v1.Config/GetConfig", [&config](rpc::CallPtr call, Get& request) {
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
  AddMethod(server, config, "/cairn.v1.Config/EditDraft", &Config::EditDraft);
  AddMethod(server, config, "/cairn.v1.Config/GetDraft", &Config::GetDraft);
  AddMethod(server, config, "/cairn.v1.Config/DiscardDraft", &Config::DiscardDraft);
  AddMethod(server, config, "/cairn.v1.Config/Publish", &Config::Publish);
  AddMethod(server, config, "/cairn.v1.Config/Rollback", &Config::Rollback);
  AddMethod(server, config, "/cairn.v1.Config/ListConfigs", &Config::List);
  AddMethod(server, config, "/cairn.v1.Config/DescribeConfig", &Config::Describe);
  AddMethod(server, config, "/cairn.v1.Config/SetRetention", &Config::SetRetention);
  AddMethod(server, config, "/cairn.v1.Config/DeleteConfig", &Config::Delete);
  AddMethod(server, config, "/cairn.v1.Config/History", &Config::History);
  AddMethod(server, config, "/cairn.v1.Config/GetRelease", &Config::GetRelease);
  AddMethod(server, config, "/cairn.v1.Config/DiffReleases", &Config::Diff);
  AddMethod(server, config, "/cairn.v1.Config/GetRollout", &Config::GetRollout);
  AddMethod(server, config, "/cairn.v1.Config/PromoteRollout", &Config::PromoteRollout);
  AddMethod(server, config, "/cairn.v1.Config/AbortRollout", &Config::AbortRollout);
  AddMethod(server, config, "/cairn.v1.Config/ReportConfig", &Config::Report);
  AddMethod(server, config, "/cairn.v1.Config/ListConfigClients", &Config::Clients);
  AddWatch<cairn::v1::WatchConfigRequest>(server, config, "/cairn.v1.Config/WatchConfig", needs);
}

}  // namespace cairn::server
