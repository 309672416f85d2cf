// The calls that set, remove and list protections, and list the drafts that wait for a second person.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PROTECTIONS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PROTECTIONS_H_

#include <string>

#include "server/services/config/service/protection_checks.h"

namespace cairn::server {

class Protections : public ServicePart {
 public:
  Protections(ConfigStore& store, ConfigRights& rights, ProtectionChecks& checks)
      : store_(store), rights_(rights), checks_(checks) {}

  void Protect(const Caller& caller, v1::ProtectRequest request, Done<v1::ProtectResponse> done);
  void Unprotect(const Caller& caller, const v1::UnprotectRequest& request, Done<v1::UnprotectResponse> done);
  void List(const Caller& caller, const v1::ListProtectionsRequest& request,
            Done<v1::ListProtectionsResponse> done);
  void ListWaitingDrafts(const Caller& caller, const v1::ListWaitingDraftsRequest& request,
                         Done<v1::ListWaitingDraftsResponse> done);
  bool DemandsReview(const std::string& name) const;
  // The time of the last edit of the draft that has waited longest.
  std::optional<int64_t> WaitsForReviewSince(const ConfigNamespace& name_space) const;
  void FillHealth(ConfigHealth* health) const;

 private:
  // Catches up, and checks the caller's role.
  void AdmitRoot(const Caller& caller, const std::string& scope, Checked done);
  absl::Status CheckAgainstUsers(const v1::ConfigProtection& protection) const;
  void WarnOfReach(const std::string& scope, v1::ProtectResponse* response);

  ConfigStore& store_;
  ConfigRights& rights_;
  ProtectionChecks& checks_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_PROTECTIONS_H_
