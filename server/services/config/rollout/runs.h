// Keeps one record for each run that a rollout can reach at this member, and adds the records up for the
// leader.
//
// A member cannot know whether a client has died or has moved. So it names the departure in its totals, the
// member that serves the client now answers in its own totals, and the leader decides.
//
// Thread safety: the core loop's thread. The kernel outlives the object.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_RUNS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_RUNS_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "server/core/kernel/member_kernel.h"
#include "server/services/config/rollout/instance_search.h"
#include "server/services/config/rollout/run.h"

namespace cairn::server {

class RolloutRuns final : public RolloutObserver {
 public:
  RolloutRuns(MemberKernel& kernel, FindInstanceHealth find)
      : kernel_(kernel), find_instance_(std::move(find)) {}

  void OnTarget(const ConfigNamespace& rollout, const RolloutClient& client) override {
    Follow(rollout, client);
  }
  void OnReport(const ConfigNamespace& rollout, const RolloutClient& client) override;
  void OnLeave(const ConfigNamespace& rollout, const RolloutClient& client) override;
  void OnClose(uint64_t run) override;
  void OnElsewhere(uint64_t client, uint64_t run, const std::string& version) override;
  void ForgetEnded(const ConfigCatalog& catalog);
  void Forget(int64_t rollout) { rollouts_.erase(rollout); }

  // Call it about once a second, with all clients that the rollout can reach.
  void Count(const ConfigNamespace& rollout, const std::vector<RolloutClient>& clients,
             internal::ConfigTotals& totals);
  // Returns the counts of a client that gets no record.
  internal::ConfigRunCounts CountAlone(const ConfigNamespace& rollout, const RolloutClient& client);
  // Returns when the member last saw that client with the target.
  std::optional<absl::Duration> LastSeen(const ConfigNamespace& rollout, uint64_t client);

 private:
  // The runs with one id, and what the user's own limits count once for all of them.
  struct Client {
    void TakeBackRejection(uint64_t run) {
      rejecting_runs.erase(run);
      if (rejecting_runs.empty()) rejection.reset();
    }

    std::map<uint64_t, RolloutRun> runs;
    std::string id;      // as in RolloutClient::instance_id
    InstanceName found;  // where its instance was last
    absl::Duration next_search = -absl::InfiniteDuration();
    uint64_t group = 0, counted = 0;
    bool may_be_named = false;  // A reader of the rollout may have no right on a child.
    std::optional<absl::Duration> had_target_at;
    std::optional<size_t> applied;                                 // the hash of the version
    std::optional<std::pair<std::string, std::string>> rejection;  // the client's key, and its reason
    std::set<uint64_t> rejecting_runs;
    std::optional<std::pair<uint32_t, absl::Duration>> left_silently;  // the step and the time
    struct Instance {
      bool was_healthy = false;              // on the target
      std::optional<int64_t> revision = {};  // of the registration that was healthy
    } instance;
  };
  struct Rollout {
    ReleaseName target;
    absl::Duration began_at;
    std::map<uint64_t, Client> clients = {};
    std::map<uint64_t, uint32_t> dead_fetchers = {};  // by group
    std::vector<std::pair<std::string, std::string>> canaries =
        {};  // the namespaces and ids of the last count
    uint64_t counts = 0;
    size_t rejections = 0, runs = 0;
    bool had_clients = false, was_applied = false;
    bool missed_start = false;  // The member has restarted since, so it knows no run that is older.
  };
  class Tally;

  std::optional<InstanceHealth> HealthAt(const InstanceName& name) const;
  std::optional<InstanceHealth> InstanceOf(const ConfigNamespace& rollout, const RolloutClient& client,
                                           Client& record) const;
  Rollout& Of(const ConfigNamespace& rollout);
  std::pair<Client&, RolloutRun&> Follow(const ConfigNamespace& rollout, const RolloutClient& client);

  MemberKernel& kernel_;
  Loop& loop_ = kernel_.loop();
  const FindInstanceHealth find_instance_;
  std::map<int64_t, Rollout> rollouts_;  // by id
  // A run can close just before a rollout begins, or at another member than the one that it has left.
  absl::flat_hash_set<uint64_t> closed_;
  std::deque<uint64_t> closed_in_order_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_ROLLOUT_RUNS_H_
