// All watches of configurations on this member, and what their clients reported.
//
// A watch has no queue. It remembers the view (ConfigView) that its client has, and is sent the difference to
// the one that the client is to have now: so a slow one gets one difference, however many releases there
// were, and all that go from the same view to the same view share the bytes of it.
//
// What is older than after_revision is shown only when a quorum says that there is no such revision; a member
// that stays behind ends the watch.
//
// Promises: views one after another, each whole; a header's revision only when the view is right at it;
// revisions never go back.
//
// Thread safety: as TableWatches.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_WATCHES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_WATCHES_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/core/kernel/table_watches.h"
#include "server/services/config/catalog.h"
#include "server/services/config/client_counts.h"
#include "server/services/config/config.h"
#include "server/services/config/rollout_client.h"
#include "server/services/config/view.h"
#include "server/services/config/watch_steps.h"

namespace cairn::server {

struct ConfigWatchStats : TableWatchStats {
  uint64_t reports = 0;
  uint64_t rejections = 0;
};

class ConfigWatches final : public TableWatches {
 public:
  using HeaderFor = std::function<cairn::v1::ConfigHeader(storage::Revision revision, uint64_t age_ms)>;
  // True while a starting client should wait for a place among that rollout's canaries.
  using ClaimsPlace = std::function<bool(const ConfigNamespace& rollout, const std::string& name_space,
                                         const ConfigIdentity& client, absl::Duration started_at)>;

  // All are borrowed.
  ConfigWatches(Ports ports, ConfigCatalog& catalog, ConfigViews& views, const Secrets& secrets,
                HeaderFor header, RolloutObserver& rollouts, ClaimsPlace claims_place,
                std::function<int64_t()> wall_clock_ms);
  ~ConfigWatches() override;

  // The request has been checked. RESOURCE_EXHAUSTED. `counts_by_user` puts
  // the caller's user into the client's key, which all members must compute alike.
  absl::StatusOr<std::unique_ptr<TableWatch>> Add(const cairn::v1::WatchConfigRequest& request,
                                                  const Caller& caller, bool counts_by_user,
                                                  std::string peer_address, TableWatchSink* sink);

  // --- From whoever keeps the catalog ---
  // The catalog has moved on; of these namespaces the heads have changed.
  void OnChanged(const std::set<std::string>& changed);
  void OnLeaving() { SetReady(false); }
  void OnRead();

  // True: a watch of this client is here, and the version is what it was sent last. Otherwise, that it runs
  // on it elsewhere takes back a rejection from when it was here.
  bool Report(const ClientReport& report);
  // A client watches at another member, and runs on that version unless it is empty: what is remembered of it
  // is taken back, unless it watches here.
  void TakeBack(const ClientReport& applied);
  // The clients with an id that the namespace's rollout can reach, also if it is only planned. They are valid
  // until the watches change.
  std::vector<RolloutClient> ClientsOf(const ConfigNamespace& rollout) const;
  // Appends those of a namespace (empty: of all), at most `limit` in all.
  void List(const cairn::v1::ListConfigClientsRequest& request, uint32_t limit,
            cairn::v1::ListConfigClientsResponse* response) const;

  // How the clients of this member fare with the `current` release, which this member may not have yet.
  cairn::v1::ConfigClientCounts CountClients(const ConfigNamespace& name_space, uint64_t current) const;
  // Returns at least the namespaces for which CountClients() would show a rejection.
  std::set<std::string> Suspects() const;
  // The counts of all clients, each with the namespace that it watches. Counts only.
  struct ClientTotals {
    cairn::v1::ConfigClientCounts clients;
    uint32_t rejecting = 0;  // also those that have left a release that no client runs
  };
  ClientTotals CountAllClients() const;

  ConfigWatchStats stats() const;

 private:
  struct Client;
  struct Namespace;

  bool Place(Watcher& watcher) override;
  void OnLate(Watcher& watcher) override;
  bool Deliver(Watcher& watcher) override;
  void OnRemoved(Watcher& watcher, bool client_left) override;

  void Begin(Client& watcher);
  // Visits those of the rollouts that still run. The client has `view`, which may be null.
  void ForEachRollout(const Client& watcher, const std::vector<ConfigChain::Given>& rollouts,
                      const ConfigView* view,
                      absl::FunctionRef<void(const ConfigNamespace&, RolloutClient)> visit) const;
  bool AwaitsPlace(Client& watcher);
  // Returns true if the run watches here.
  bool Close(const ClientReport& report);
  // Finds out on which namespaces a group's views rest, and schedules its watches.
  void Refresh(const std::string& name);
  void SetAncestry(const std::string& name, std::set<std::string> ancestry);
  bool HasOutlivedSecrets(const Client& watcher) const;
  bool BeginStep(Client& watcher);
  // Ends a watch that cannot get the secrets of `to`.
  void Refuse(Client& watcher, const ConfigView& to, const absl::Status& why);
  static void CountGroup(const Namespace& group, ClientCounter* counter);

  ConfigCatalog& catalog_;
  ConfigViews& views_;
  const Secrets& secrets_;
  const HeaderFor header_;
  const std::function<int64_t()> wall_clock_ms_;
  RolloutObserver& rollouts_;
  const ClaimsPlace claims_place_;
  DepartedClients departed_;
  ConfigWatchSteps steps_;
  std::map<std::string, std::shared_ptr<Namespace>> groups_;
  std::map<std::string, std::set<std::string>> affected_;  // by ancestor: the groups to look at
  std::multimap<std::string, Client*> by_client_;          // by namespace NUL client id
  ConfigWatchStats counted_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_WATCHES_H_
