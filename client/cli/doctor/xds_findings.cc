#include "client/cli/doctor/xds_findings.h"

#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "client/endpoint_pool.h"
#include "proto/cairn/v1/xds.grpc.pb.h"

namespace cairn::client {

std::vector<v1::Finding> AskAboutXds(Client& client) {
  v1::GetXdsStatusResponse response;
  const absl::Status status =
      client.Run(CallKind::kRead, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
        response.Clear();
        return v1::Xds::NewStub(endpoint.channel())->GetXdsStatus(&context, {}, &response);
      });
  if (!status.ok()) return {};
  std::vector<v1::Finding> findings;
  std::set<std::string> seen;
  for (const v1::XdsMember& member : response.members()) {
    for (const v1::XdsService& service : member.services()) {
      const std::string name = absl::StrCat(service.namespace_(), "/", service.service());
      if (!seen.insert(name).second) continue;
      for (const v1::XdsInvalidSetting& setting : service.invalid_settings()) {
        v1::Finding& finding = findings.emplace_back();
        finding.set_severity(v1::Finding::WARNING);
        finding.set_check("xds");
        finding.set_text(absl::StrCat("members ignore the setting ", setting.item(), " of ", name, ": ",
                                      setting.reason()));
        finding.set_next_step(absl::StrCat("correct or remove that item of the configuration xds/", name));
      }
    }
  }
  return findings;
}

}  // namespace cairn::client
