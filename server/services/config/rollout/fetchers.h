// Lets rollouts see the clients that only fetch, as Spring's do. Such a client is known only by its address.
// If the guard's service has exactly one instance there, that instance is the client's run.
//
// Thread safety: the core loop's thread. The references are borrowed.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_FETCHERS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_FETCHERS_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "server/services/config/config.h"
#include "server/services/config/recent_fetches.h"
#include "server/services/config/rollout/runs.h"

namespace cairn::server {

class RolloutFetchers {
 public:
  RolloutFetchers(Loop& loop, const ConfigCatalog& catalog, RolloutRuns& runs, VisitInstances visit)
      : loop_(loop), catalog_(catalog), runs_(runs), visit_instances_(std::move(visit)) {}

  void Note(const ConfigFetch& fetch);
  const RecentFetches& recent() const { return recent_; }
  // True if the guard could judge this address, but no instance lives there yet.
  bool IsStarting(const ConfigNamespace& rollout, const ConfigIdentity& client);
  bool HasInstances(const WatchedService& service) const;
  // Lists the fetchers in `totals`. Those that this member judges are appended to `clients`, which has the
  // watches. They are valid until the next call of this object.
  void Count(const ConfigNamespace& rollout, std::vector<RolloutClient>& clients,
             internal::ConfigTotals& totals);

 private:
  struct Instance {
    std::string id;
    InstanceHealth health;
  };
  struct Service {
    const Instance* At(const ConfigIdentity& client) const;

    std::multimap<boost::asio::ip::address, Instance> instances;
    absl::Duration read_at;
  };

  const Service& Read(const v1::RolloutGuard& guard, absl::Duration max_age);
  // Returns the fetches of the namespace and of its children.
  std::vector<const RecentFetches::Fetch*> FetchesOf(const std::string& name_space) const;
  static RolloutClient ClientOf(const ConfigNamespace& rollout, const RecentFetches::Fetch& fetch,
                                const Instance& instance);

  Loop& loop_;
  const ConfigCatalog& catalog_;
  RolloutRuns& runs_;
  const VisitInstances visit_instances_;
  RecentFetches recent_;
  std::map<std::pair<std::string, std::string>, Service> services_;  // those that were read lately
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_FETCHERS_H_
