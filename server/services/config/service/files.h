// Imports, exports and the check of one item. These calls change nothing, and they parse beside the loop.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_FILES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_FILES_H_

#include "server/services/config/service/drafts.h"
#include "server/services/config/service/reads.h"

namespace cairn::server {

class ConfigFiles : public ServicePart {
 public:
  ConfigFiles(ConfigStore& store, ConfigRights& rights, const SecretMarks& marks, CheckQueue& checks,
              ConfigReads& reads, Drafts& drafts)
      : store_(store), rights_(rights), marks_(marks), checks_(checks), reads_(reads), drafts_(drafts) {}

  void PlanImport(const Caller& caller, v1::PlanImportRequest request, Done<v1::PlanImportResponse> done);
  void Export(const Caller& caller, const v1::ExportConfigRequest& request,
              Done<v1::ExportConfigResponse> done);
  void CheckItem(const Caller& caller, v1::CheckItemRequest request, Done<v1::CheckItemResponse> done);

 private:
  ConfigStore& store_;
  ConfigRights& rights_;
  const SecretMarks& marks_;
  CheckQueue& checks_;
  ConfigReads& reads_;
  Drafts& drafts_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_FILES_H_
