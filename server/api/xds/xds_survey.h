// Reads the settings of all services, so that the status shows a mistake before any client meets it.
//
// Thread safety: the core loop's thread. A long survey takes several turns of the loop.
#ifndef CAIRN_SERVER_API_XDS_XDS_SURVEY_H_
#define CAIRN_SERVER_API_XDS_XDS_SURVEY_H_

#include <functional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "common/lifetime.h"
#include "server/api/shared/protocol.h"
#include "server/api/xds/xds_resources.h"

namespace cairn::server {

class XdsSurveys {
 public:
  // Returns false to end the survey.
  using Visit = std::function<bool(const XdsServiceName& name, const XdsSettings& settings)>;

  explicit XdsSurveys(const ApiContext& context) : context_(context) {}

  // Visits each service that has settings and whose cluster begins with `prefix`, and then calls `done`. The
  // survey uses this member's data, and ends early if the member cannot read.
  void Start(const std::string& prefix, Visit visit, absl::AnyInvocable<void()> done);

 private:
  struct Survey {
    std::string prefix;  // of the configurations
    Visit visit;
    absl::AnyInvocable<void()> done;
    std::string last = {};  // the configuration that was read last
  };

  void FindNext(Survey survey);
  void ReadLast(Survey survey);

  const ApiContext& context_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_XDS_XDS_SURVEY_H_
