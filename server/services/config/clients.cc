// Lists and counts the clients that watch. Each member knows only its own, so all members are asked.
#include <algorithm>
#include <map>
#include <tuple>
#include <utility>

#include "proto/parse.h"
#include "server/core/kernel/ask_members.h"
#include "server/services/config/client_counts.h"
#include "server/services/config/config_service.h"
#include "server/services/config/limits.h"
#include "server/services/config/names.h"
#include "server/services/config/secret_reasons.h"

namespace cairn::server {
namespace {

void AddAnswers(const MemberAnswers& answers, const Visible& visible,
                absl::FunctionRef<void(std::string*)> show_reason, v1::ListConfigsResponse* list) {
  std::map<std::string, v1::ConfigClientCounts*> by_name;
  for (v1::ConfigSummary& summary : *list->mutable_configs()) {
    if (summary.release() != 0) by_name.emplace(summary.namespace_(), summary.mutable_clients());
  }
  uint32_t unanswered = 0;
  for (const auto& [member, answer] : answers) {
    v1::ListConfigsResponse part;
    if (!answer.ok() || !part.ParseFromString(*answer)) {
      ++unanswered;
      continue;
    }
    for (v1::ConfigSummary& summary : *part.mutable_configs()) {
      auto& rejections = *summary.mutable_clients()->mutable_rejections();
      const auto is_hidden = [&visible](const auto& one) { return !visible.Config(one.namespace_()); };
      rejections.erase(std::remove_if(rejections.begin(), rejections.end(), is_hidden), rejections.end());
      for (v1::ConfigRejection& rejection : rejections) show_reason(rejection.mutable_reason());
      if (const auto sum = by_name.find(summary.namespace_()); sum != by_name.end())
        AddClientCounts(summary.clients(), sum->second);
    }
  }
  for (const auto& [name, counts] : by_name) counts->set_unanswered_members(unanswered);
}

}  // namespace

void ConfigService::Clients(const Caller& caller, v1::ListConfigClientsRequest request,
                            Done<v1::ListConfigClientsResponse> done) {
  absl::Status status = feed_.CheckServing();
  if (status.ok() && !request.namespace_().empty()) status = CheckConfigNamespace(request.namespace_());
  if (status.ok()) status = CheckLimit(request.limit(), config_limits::kList);
  if (!status.ok()) return done(status);
  if (request.limit() == 0) request.set_limit(config_limits::kListDefault);
  const std::string only = request.namespace_();
  ReadableConfigs(caller, only,
                  [this, caller, request = std::move(request),
                   done = std::move(done)](const absl::StatusOr<Visible>& visible) mutable {
                    if (!visible.ok()) return done(visible.status());
                    CollectClients(caller, std::move(request), *visible, std::move(done));
                  });
}

void ConfigService::CollectClients(const Caller& caller, v1::ListConfigClientsRequest request,
                                   const Visible& visible, Done<v1::ListConfigClientsResponse> done) {
  const auto limit = static_cast<int>(request.limit());
  // The other members do not know the caller, so hidden clients count against their limit.
  if (request.namespace_().empty() && !visible.everything()) request.set_limit(config_limits::kList);
  const std::string question = request.SerializeAsString();
  AskMembers(
      kernel_, queries_, QueryKind::kConfigClients, question, AnswerClients(question),
      config_limits::kMemberTimeLimit,
      [this, alive = alive_, caller, reveal = request.reveal_reasons(), limit, visible,
       header = Header(catalog_.revision()), done = std::move(done)](const MemberAnswers& answers) mutable {
        if (!*alive) return done(TableFeed::Stopping());
        cairn::v1::ListConfigClientsResponse response;
        *response.mutable_header() = std::move(header);
        PutTogether(
            answers, &cairn::v1::ListConfigClientsResponse::mutable_clients, limit,
            [](const cairn::v1::ConfigClientInfo& client) {
              return std::tie(client.namespace_(), client.client_id());
            },
            [&visible](const cairn::v1::ConfigClientInfo& client) {
              return visible.Config(client.namespace_());
            },
            &response);
        for (v1::ConfigClientInfo& client : *response.mutable_clients())
          ShowReason(secrets_, caller, reveal, client.mutable_reason());
        done(std::move(response));
      });
}

std::string ConfigService::AnswerClients(std::string_view question) const {
  cairn::v1::ListConfigClientsRequest request;
  cairn::v1::ListConfigClientsResponse response;
  if (request.ParseFromArray(question.data(), static_cast<int>(question.size()))) {
    watches_.List(request.namespace_(), request.limit(), &response);
  }
  return response.SerializeAsString();
}

void ConfigService::CountClients(const Caller& caller, bool reveal_reasons, v1::ListConfigsResponse list,
                                 Done<v1::ListConfigsResponse> done) {
  v1::ListConfigsResponse names;
  for (const v1::ConfigSummary& summary : list.configs()) {
    if (summary.release() == 0) continue;
    v1::ConfigSummary& asked = *names.add_configs();
    asked.set_namespace_(summary.namespace_());
    asked.set_release(summary.release());
  }
  if (names.configs().empty()) return done(std::move(list));
  const std::string question = names.SerializeAsString();
  AskMembers(kernel_, queries_, QueryKind::kConfigClientCounts, question, AnswerClientCounts(question),
             config_limits::kMemberTimeLimit,
             [this, alive = alive_, caller, reveal_reasons,
              visible = kernel_.VisibleTo(caller, internal::CONFIG_READ).Untracked(), list = std::move(list),
              done = std::move(done)](const MemberAnswers& answers) mutable {
               if (!*alive) return done(TableFeed::Stopping());
               const auto show = [&](std::string* reason) {
                 ShowReason(secrets_, caller, reveal_reasons, reason);
               };
               AddAnswers(answers, visible, show, &list);
               done(std::move(list));
             });
}

std::string ConfigService::AnswerClientCounts(std::string_view question) const {
  v1::ListConfigsResponse names;
  if (!ParseRequest(question, &names)) return "";
  v1::ListConfigsResponse answer;
  int reasons = 0;
  for (const v1::ConfigSummary& asked : names.configs()) {
    const ConfigNamespace* name_space = catalog_.Find(asked.namespace_());
    if (name_space == nullptr) continue;
    v1::ConfigClientCounts counts = watches_.CountClients(*name_space, asked.release());
    if (counts.ByteSizeLong() == 0) continue;
    reasons += counts.rejections_size();
    if (reasons > config_limits::kReasonsInAnswer) counts.clear_rejections();
    v1::ConfigSummary& summary = *answer.add_configs();
    summary.set_namespace_(asked.namespace_());
    *summary.mutable_clients() = std::move(counts);
  }
  return answer.SerializeAsString();
}

}  // namespace cairn::server
