// The calls that move a rollout.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_ROLLOUTS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_ROLLOUTS_H_

#include <optional>
#include <string>

#include "server/core/kernel/member_queries.h"
#include "server/services/config/rollout/desk.h"
#include "server/services/config/service/protection_checks.h"
#include "server/services/config/service/rollout_survey.h"

namespace cairn::server {

// What a caller demands of a rollout that it moves.
struct MoveTerms {
  std::optional<uint32_t> from_step;
  bool force = false;
  std::optional<std::string> emergency;
};

class Rollouts : public ServicePart {
 public:
  Rollouts(ConfigStore& store, ConfigRights& rights, const Secrets& secrets, ProtectionChecks& protections,
           RolloutDesk::Clients clients, MemberQueries& queries, RolloutDesk::Sources sources);

  void Stop() { survey_.Stop(); }
  RolloutSurvey& survey() { return survey_; }
  RolloutDesk& desk() { return desk_; }
  uint64_t guard_aborts() const { return desk_.aborts(); }
  RolloutTroubles Troubles() const;

  void PromoteRollout(const Caller& caller, const v1::PromoteRolloutRequest& request,
                      Done<v1::GetRolloutResponse> done);
  void PauseRollout(const Caller& caller, const v1::PauseRolloutRequest& request,
                    Done<v1::GetRolloutResponse> done);
  void AbortRollout(const Caller& caller, const v1::AbortRolloutRequest& request,
                    Done<v1::GetRolloutResponse> done);
  // Leaves out the rejections of clients whose configuration is not visible.
  v1::Rollout Shown(const std::string& name, const internal::ConfigHead& head, const Caller& caller,
                    bool reveal_reasons = false, const RolloutCensus* census = nullptr) const;

 private:
  void MoveRollout(const Caller& caller, const std::string& name, internal::ConfigRolloutMove move,
                   MoveTerms terms, Done<v1::GetRolloutResponse> done);
  absl::Status ClearPromotion(const Caller& caller, const ConfigNamespace& name_space, const MoveTerms& terms,
                              internal::ConfigCommand* command);

  ConfigStore& store_;
  ConfigRights& rights_;
  const Secrets& secrets_;
  ProtectionChecks& protections_;
  MemberQueries& queries_;
  RolloutSurvey survey_;
  RolloutDesk desk_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_ROLLOUTS_H_
