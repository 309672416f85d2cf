// The services, rollouts and drafts that need a person, for metrics, cairn doctor and the console. The leader
// also adds an event when a service's or a rollout's trouble begins or ends.
//
// Thread safety: the core loop's thread.
// Lifetime:      its dependencies outlive it.
#ifndef CAIRN_SERVER_SERVICES_EVENTS_TROUBLES_H_
#define CAIRN_SERVER_SERVICES_EVENTS_TROUBLES_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "proto/cairn/v1/admin.pb.h"
#include "server/services/config/service/config_service.h"
#include "server/services/events/service_losses.h"
#include "server/services/journal/journal.h"
#include "server/services/registry/registry_service.h"

namespace cairn::server {

class Troubles {
 public:
  // Of each kind, in metrics and in a list.
  static constexpr size_t kMostNamed = 100;

  struct Dependencies {
    MemberKernel& kernel;
    RegistryService& registry;
    const ConfigService& config;
    Journal& journal;
  };

  explicit Troubles(const Dependencies& member);
  ~Troubles();
  Troubles(const Troubles&) = delete;
  Troubles& operator=(const Troubles&) = delete;

  // For an event that the journal does not get.
  void OnInstanceEvent(const v1::Event& event, int64_t time_ms) { losses_.OnInstanceEvent(event, time_ms); }

  // These two leave out a trouble until it has lasted for a while. An alert's rule has its own delay.
  v1::ListTroublesResponse List(const Caller& caller) const;
  void AddFindings(const Caller& caller, v1::DiagnoseResponse* out) const;
  // What the caller may not read is counted in series without a name.
  void AddMetrics(const Caller& caller, MetricFamilies* out) const;

 private:
  struct Found {
    v1::Trouble trouble;
    bool has_lasted;
  };
  struct Abort {
    int64_t time_ms;
    std::string text;
  };
  struct RolloutWait {
    int64_t since_ms;
    bool is_told = false;
  };

  void OnRecorded(const JournalRecord& record, const v1::Event& event);
  std::string OnWantedElsewhere(std::string_view question);
  void Tick();
  void JudgeServices(int64_t now_ms);
  void TellOfServices(int64_t now_ms);
  void JudgeRollouts(int64_t now_ms);
  bool Leads() const;
  // By kind and name.
  std::vector<Found> All() const;
  bool MayRead(const Caller& caller, const v1::Trouble& trouble) const;

  const Dependencies member_;
  ServiceLosses losses_;
  std::vector<ServiceLosses::Verdict> failing_;
  // The last event of each service whose trouble has not been ended by another one.
  std::map<ServiceName, std::string> told_;
  std::map<ServiceName, int64_t> well_since_ms_;  // for those of them that no longer fail
  bool has_judged_ = false;
  std::map<std::string, Abort> aborts_;  // by a guard
  std::map<std::string, RolloutWait> rollout_waits_;
  uint64_t ticks_ = 0;
  std::unique_ptr<Timer> tick_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_EVENTS_TROUBLES_H_
