// Reads and watches of configurations and of their history.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_READS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_READS_H_

#include <functional>
#include <memory>
#include <string>

#include "server/services/config/service/clients.h"
#include "server/services/config/service/rollouts.h"

namespace cairn::server {

class ConfigReads : public ServicePart {
 public:
  ConfigReads(ConfigStore& store, ConfigRights& rights, const Secrets& secrets, ConfigViews& views,
              ConfigWatches& watches, ConfigClients& clients, Rollouts& rollouts,
              ProtectionChecks& protections)
      : store_(store),
        rights_(rights),
        secrets_(secrets),
        views_(views),
        watches_(watches),
        clients_(clients),
        rollouts_(rollouts),
        protections_(protections) {}

  uint64_t gets() const { return gets_; }

  void Get(const Caller& caller, v1::GetConfigRequest request, std::string peer_address,
           Done<v1::GetConfigResponse> done);
  void GetEncoded(const Caller& caller, v1::GetConfigRequest request, std::string peer_address,
                  Done<std::string> done);
  absl::StatusOr<std::unique_ptr<TableWatch>> Watch(const Caller& caller, v1::WatchConfigRequest request,
                                                    std::string peer_address, TableWatchSink* sink);
  void List(const Caller& caller, v1::ListConfigsRequest request, Done<v1::ListConfigsResponse> done);
  void Describe(const Caller& caller, const v1::DescribeConfigRequest& request,
                Done<v1::DescribeConfigResponse> done);
  void History(const Caller& caller, const v1::HistoryRequest& request, Done<v1::HistoryResponse> done);
  void GetRelease(const Caller& caller, const v1::GetReleaseRequest& request,
                  Done<v1::GetReleaseResponse> done);
  void ListItems(const Caller& caller, const v1::ListConfigItemsRequest& request,
                 Done<v1::ListConfigItemsResponse> done);
  void Diff(const Caller& caller, const v1::DiffReleasesRequest& request,
            Done<v1::DiffReleasesResponse> done);
  void GetRollout(const Caller& caller, const v1::GetRolloutRequest& request,
                  Done<v1::GetRolloutResponse> done);

 private:
  // Of one namespace that must be there, fresh as asked. Checks config read.
  template <typename Response>
  void ReadNamespace(const Caller& caller, const std::string& name, const v1::ReadOptions& read,
                     Done<Response> done,
                     std::function<absl::Status(const ConfigNamespace&, Response*)> fill);
  absl::Status AppendAskedItems(const Caller& caller, const v1::GetConfigRequest& request,
                                const ConfigView& view, std::string* response) const;
  // With `suspects`, "worst first" counts only their clients and those of the page. It then lists again if
  // that count has brought the first suspects.
  void ListPage(const Caller& caller, v1::ListConfigsRequest request,
                std::shared_ptr<ConfigSuspects> suspects, Done<v1::ListConfigsResponse> done);
  v1::ListConfigsResponse SelectConfigs(const Caller& caller, const v1::ListConfigsRequest& request,
                                        const std::set<std::string>* suspects) const;
  void FinishList(const Caller& caller, const v1::ListConfigsRequest& request,
                  const std::shared_ptr<ConfigSuspects>& suspects, v1::ListConfigsResponse list,
                  Done<v1::ListConfigsResponse> done);
  void FillHistory(const Caller& caller, const std::string& name, v1::HistoryResponse response,
                   Done<v1::HistoryResponse> done);

  ConfigStore& store_;
  ConfigRights& rights_;
  const Secrets& secrets_;
  ConfigViews& views_;
  ConfigWatches& watches_;
  ConfigClients& clients_;
  Rollouts& rollouts_;
  ProtectionChecks& protections_;
  uint64_t gets_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_READS_H_
