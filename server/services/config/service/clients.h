// Lists and counts the clients that watch, and takes their reports. Each member knows only its own clients,
// so all members are asked.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CLIENTS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CLIENTS_H_

#include <string>

#include "server/core/kernel/member_queries.h"
#include "server/services/config/recent_fetches.h"
#include "server/services/config/service/rights.h"
#include "server/services/config/watches.h"

namespace cairn::server {

// Who uses a namespace, as far as the members know.
struct ConfigUsers {
  size_t watching = 0;
  size_t fetching = 0;          // addresses, within a day
  size_t fetching_in_vain = 0;  // They came before the first release.
  bool may_lack_some = false;   // A member has not answered.
};

// What the members know about the namespaces outside a list. It is not filtered by rights.
struct ConfigSuspects {
  std::set<std::string> names;  // A client may have rejected their releases.
  uint32_t unanswered_members = 0;
};

class ConfigClients : public ServicePart {
 public:
  ConfigClients(ConfigStore& store, ConfigRights& rights, const Secrets& secrets, ConfigWatches& watches,
                const RecentFetches& fetches, MemberQueries& queries);

  void Stop();
  void Clients(const Caller& caller, v1::ListConfigClientsRequest request,
               Done<v1::ListConfigClientsResponse> done);
  void Report(const Caller& caller, v1::ReportConfigRequest request, Done<v1::ReportConfigResponse> done);
  // Asks all members, and fills in `clients` of each summary that has a release. It adds to `suspects` if
  // that is set.
  void CountClients(const Caller& caller, bool reveal_reasons, v1::ListConfigsResponse list,
                    Done<v1::ListConfigsResponse> done, std::shared_ptr<ConfigSuspects> suspects = nullptr);
  // Asks all members, and checks no right. The numbers stop at a limit.
  void CountUsers(const std::string& name, Done<ConfigUsers> done);
  // Counts the watches and fetches at this member that miss a deleted namespace, up to 10,000 each.
  uint32_t CountOrphaned() const;

 private:
  void CollectClients(const Caller& caller, v1::ListConfigClientsRequest request, const Visible& visible,
                      Done<v1::ListConfigClientsResponse> done);
  void CountReport(const ClientReport& report, Done<v1::ReportConfigResponse> done);
  std::string AnswerClients(std::string_view question) const;
  std::string AnswerClientCounts(std::string_view question) const;

  ConfigStore& store_;
  ConfigRights& rights_;
  const Secrets& secrets_;
  ConfigWatches& watches_;
  const RecentFetches& fetches_;
  MemberQueries& queries_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_CLIENTS_H_
