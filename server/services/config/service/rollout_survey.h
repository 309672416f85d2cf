// Asks all members about a namespace's clients before its rollout starts.
//
// Thread safety: the core loop's thread. The references are borrowed.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_ROLLOUT_SURVEY_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_ROLLOUT_SURVEY_H_

#include <string>
#include <string_view>
#include <vector>

#include "server/services/config/rollout/desk.h"
#include "server/services/config/service/config_store.h"

namespace cairn::server {

struct FoundService {
  std::string name_space, service;  // as in RolloutGuard; both are empty if there is none
  std::string warning;
};

struct RolloutCensus {
  std::vector<internal::ConfigRunMemory> namespaces;  // with their sizes
  std::string warning;                                // about clients that only fetch, or ""
};

class RolloutSurvey : public ServicePart {
 public:
  RolloutSurvey(ConfigStore& store, RolloutDesk::Clients clients, MemberQueries& queries);

  void Stop();
  // Looks for the service whose instances are the clients of the namespace.
  void FindService(const std::string& name, absl::AnyInvocable<void(const FoundService&)> done);
  // Counts the clients, and checks that one has an instance of the guard's service.
  void CheckPlan(const std::string& name, const v1::RolloutPlan& plan, bool service_was_found,
                 Done<RolloutCensus> done);

 private:
  std::string AnswerServices(std::string_view question) const;
  internal::ConfigTotals Count(const std::string& name, const v1::RolloutGuard& guard, uint32_t bake_s) const;
  std::string AnswerCounts(std::string_view question) const;
  std::string AnswerHasInstance(std::string_view question) const;

  ConfigStore& store_;
  const RolloutDesk::Clients clients_;
  MemberQueries& queries_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_ROLLOUT_SURVEY_H_
