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

struct RolloutCensus {
  v1::RolloutPlan plan;                               // with the service that the members have found
  std::vector<internal::ConfigRunMemory> namespaces;  // with their sizes
  google::protobuf::RepeatedPtrField<v1::RolloutService> services;
  std::string warning;  // about clients that only fetch, or ""
};

class RolloutSurvey : public ServicePart {
 public:
  RolloutSurvey(ConfigStore& store, RolloutDesk::Clients clients, MemberQueries& queries);

  void Stop();
  // FAILED_PRECONDITION: no client has an instance of the service that the plan names.
  void Ask(const std::string& name, const v1::RolloutPlan& plan, Done<RolloutCensus> done);

 private:
  internal::ConfigTotals Count(std::string_view question) const;

  ConfigStore& store_;
  const RolloutDesk::Clients clients_;
  MemberQueries& queries_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_ROLLOUT_SURVEY_H_
