// Puts a member's questions to Prometheus: those of the rollouts that it leads, and the trials of new plans.
//
// At most four requests run at once. Running rollouts go first, so a flood of dry runs cannot stop them.
// Queries that were slow the last time go last and get only two of the four, so one team's queries cannot
// stop another's.
//
// Thread safety: the core loop's thread. The loop is borrowed.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_METRICS_QUERIES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_METRICS_QUERIES_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

#include "common/lifetime.h"
#include "server/loop/ports.h"
#include "server/services/config/metrics/rules.h"

namespace cairn::server {

class MetricQueries {
 public:
  // The answers for one rollout. When it is destroyed, its waiting questions are dropped.
  class Subscription {
   private:
    friend class MetricQueries;
    struct Entry {
      MetricReading reading;
      bool is_asking = false, was_slow = false;
      bool has_tried_before = false;  // since the latest answer
    };
    std::vector<std::shared_ptr<Entry>> entries_;
  };

  using TrialDone = absl::AnyInvocable<void(absl::StatusOr<std::vector<MetricValue>>)>;

  // `ask` is empty if the member has no Prometheus.
  MetricQueries(Loop& loop, AskMetric ask) : loop_(loop), ask_(std::move(ask)) {}

  bool has_source() const { return ask_ != nullptr; }

  // Returns the latest answers, and asks again every ten seconds. In a hurry, it asks every two.
  std::vector<MetricReading> Poll(const v1::RolloutGuard& guard, int64_t start_ms, bool hurries,
                                  Subscription* subscription);

  // Runs each query once. It answers within two seconds, so that a slow Prometheus fails no publication.
  void Try(const v1::RolloutGuard& guard, TrialDone done);
  void FailTrials(const absl::Status& why);

 private:
  struct Request {
    MetricQuestion question;
    std::weak_ptr<void> asker;
    // Runs only while the asker lives.
    absl::AnyInvocable<void(MetricValue, absl::Duration asked_at)> done;
  };
  struct Trial;

  void Ask(MetricQuestion question, const std::shared_ptr<Subscription::Entry>& entry);
  void SendWaiting();
  void Finish(Trial& trial);

  Loop& loop_;
  const AskMetric ask_;
  std::deque<Request> of_rollouts_, of_trials_, slow_;
  std::vector<std::shared_ptr<Trial>> trials_;
  int running_ = 0, running_slow_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_METRICS_QUERIES_H_
