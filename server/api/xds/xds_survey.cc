#include "server/api/xds/xds_survey.h"

#include <optional>
#include <string_view>
#include <utility>

#include "server/services/config/config.h"

namespace cairn::server {

void XdsSurveys::Start(const std::string& prefix, Visit visit, absl::AnyInvocable<void()> done) {
  FindNext({kXdsConfigPrefix + prefix, std::move(visit), std::move(done)});
}

void XdsSurveys::FindNext(Survey survey) {
  v1::ListConfigsRequest request;
  request.set_prefix(survey.prefix);
  request.set_after(survey.last);
  request.set_limit(1);
  request.mutable_read()->set_stale(true);
  context_.config.List(context_.member, std::move(request),
                       lifetime_.Guard([this, survey = std::move(survey)](
                                           const absl::StatusOr<v1::ListConfigsResponse>& list) mutable {
                         if (!list.ok() || list->configs().empty()) return survey.done();
                         survey.last = list->configs(0).namespace_();
                         ReadLast(std::move(survey));
                       }));
}

void XdsSurveys::ReadLast(Survey survey) {
  v1::GetConfigRequest request;
  request.set_namespace_(survey.last);
  request.set_withhold_secrets(true);
  request.mutable_read()->set_stale(true);
  context_.config.Get(
      context_.member, std::move(request), "",
      lifetime_.Guard(
          [this, survey = std::move(survey)](const absl::StatusOr<v1::GetConfigResponse>& config) mutable {
            if (!config.ok()) return survey.done();
            XdsSettings settings;
            for (const v1::ConfigItem& item : config->items()) settings.Set(item.key(), item.value());
            const std::optional<XdsServiceName> name =
                XdsServiceName::Parse(survey.last.substr(std::string_view(kXdsConfigPrefix).size()));
            if (name.has_value() && !survey.visit(*name, settings)) return survey.done();
            context_.kernel.loop().Post(lifetime_.Guard(
                [this, survey = std::move(survey)]() mutable { FindNext(std::move(survey)); }));
          }));
}

}  // namespace cairn::server
