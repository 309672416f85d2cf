// When a check cannot reach its instance, runs the checks of its siblings at once. A sibling that answers is
// a witness: it shows that the network works, so the instance is really dead. The failures of a service share
// one search.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_CHECK_WITNESSES_H_
#define CAIRN_SERVER_SERVICES_HEALTH_CHECK_WITNESSES_H_

#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "server/services/health/check_runs.h"

namespace cairn::server {

class CheckWitnesses {
 public:
  // Gets the time for which the failure should be held, or 0.
  using Done = std::function<void(absl::Duration)>;

  CheckWitnesses(Loop& loop, const Catalog& catalog, CheckRuns& runs, absl::Duration longest_delay)
      : loop_(loop), catalog_(catalog), runs_(runs), longest_delay_(longest_delay) {}

  // `member` runs the checks, as in CheckRuns. Siblings count if they were asked at `silent_at` or later.
  // `done` may be called at once.
  void Search(const v1::Instance& failed, const std::string& check, raft::NodeId member,
              absl::Duration silent_at, Done done);
  // True if a new instance has turned healthy during the latest failures. It outweighs every search.
  bool HasNewcomer(const ServiceName& name) const;

  void OnChanged(const InstanceChanged& change);
  // Call this every second.
  void Tick();

 private:
  struct Round {
    ServiceName name;
    raft::NodeId member;
    int check;  // its position, because ids may differ between siblings
    absl::Duration began;
    std::vector<Done> waiting = {};
    std::vector<CatalogInstancePtr> unasked = {};
    size_t needed = 1;
    size_t passed = 0;
    size_t under_way = 0;
    absl::Duration period = {};
    absl::Duration timeout = {};
    std::unique_ptr<Timer> timer = nullptr;
  };
  struct Service {
    std::shared_ptr<Round> round;
    std::vector<Done> later;  // These fell silent after the round began, so its witnesses are too early.
    absl::Duration witnessed_at = -absl::InfiniteDuration();  // when the last successful round began
    absl::Duration hold;                                      // the last verdict
    absl::Duration valid_until = -absl::InfiniteDuration();
    absl::Duration kept_until;
    bool has_newcomer = false;
  };

  void Begin(const ServiceName& name, raft::NodeId member, int check, const std::string& failed_id);
  void Ask(const std::shared_ptr<Round>& round, size_t count);
  void End(Round& round);

  Loop& loop_;
  const Catalog& catalog_;
  CheckRuns& runs_;
  const absl::Duration longest_delay_;
  std::map<ServiceName, Service> services_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_CHECK_WITNESSES_H_
