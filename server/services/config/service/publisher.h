// Does all the waiting of a publication. PlanPublication() makes the decisions.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLISHER_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLISHER_H_

#include <memory>

#include "server/services/config/service/clients.h"
#include "server/services/config/service/drafts.h"
#include "server/services/config/service/publication_plan.h"
#include "server/services/config/service/publication_queue.h"
#include "server/services/config/service/rollouts.h"

namespace cairn::server {

class Publisher : public ServicePart {
 public:
  Publisher(ConfigStore& store, ConfigRights& rights, const Secrets& secrets, const SecretMarks& marks,
            ProtectionChecks& protections, CheckQueue& checks, Drafts& drafts, Rollouts& rollouts,
            ConfigClients& clients, MetricQueries& metrics)
      : store_(store),
        rights_(rights),
        secrets_(secrets),
        marks_(marks),
        protections_(protections),
        checks_(checks),
        drafts_(drafts),
        rollouts_(rollouts),
        clients_(clients),
        metrics_(metrics) {}

  void Publish(const Caller& caller, v1::PublishRequest request, Done<v1::PublishResponse> done);
  void Rollback(const Caller& caller, const v1::RollbackRequest& request, Done<v1::PublishResponse> done);
  void ExpectSpringClients() { serves_spring_ = true; }
  void FailWaiting(const absl::Status& why) { queue_.FailAll(why); }
  uint64_t published() const { return published_; }
  uint64_t refused() const { return refused_; }

 private:
  struct Call;
  using CallPtr = std::shared_ptr<Call>;

  // Checks and takes over the fields that a publication and a rollback share.
  template <typename Request>
  absl::Status Describe(const Caller& caller, const Request& request, Call* call);
  // Returns a callback that goes on with `next` after OK, and otherwise fails the call.
  Checked Then(const CallPtr& call, void (Publisher::*next)(const CallPtr&));

  // The stages, in their order.
  void Authorize(const CallPtr& call);
  void PlanRollout(const CallPtr& call);
  void TryMetrics(const CallPtr& call);
  void Enqueue(const CallPtr& call);
  void Plan(const CallPtr& call);
  void CatchUp(const CallPtr& call);  // For a new rollout, it comes before PlanRollout() too.
  void CountClients(const CallPtr& call);
  void Propose(const CallPtr& call);
  void ShowPlan(const CallPtr& call);
  v1::PublishResponse ResponseFor(const Call& call, const internal::ConfigResult& result);

  ConfigStore& store_;
  ConfigRights& rights_;
  const Secrets& secrets_;
  const SecretMarks& marks_;
  ProtectionChecks& protections_;
  CheckQueue& checks_;
  Drafts& drafts_;
  Rollouts& rollouts_;
  ConfigClients& clients_;
  MetricQueries& metrics_;
  PublicationQueue queue_{store_.kernel().loop()};
  bool serves_spring_ = false;
  uint64_t published_ = 0;
  uint64_t refused_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PUBLISHER_H_
