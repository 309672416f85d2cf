#include "server/services/config/service/clients.h"

#include <algorithm>
#include <functional>
#include <limits>
#include <map>
#include <tuple>
#include <utility>
#include <vector>

#include "proto/parse.h"
#include "server/core/kernel/ask_members.h"
#include "server/core/kernel/paged_answers.h"
#include "server/services/config/client_counts.h"
#include "server/services/config/limits.h"
#include "server/services/config/names.h"
#include "server/services/config/report_questions.h"
#include "server/services/config/secrets/secret_reasons.h"

namespace cairn::server {
namespace {

void AddAnswers(const MemberAnswers& answers, const Visible& visible,
                absl::FunctionRef<void(std::string*)> show_reason, v1::ListConfigsResponse* list,
                ConfigSuspects* suspects) {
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
      if (!summary.has_clients()) {
        suspects->names.insert(summary.namespace_());
        continue;
      }
      auto& rejections = *summary.mutable_clients()->mutable_rejections();
      const auto is_hidden = [&visible](const auto& one) { return !visible.Config(one.namespace_()); };
      rejections.erase(std::remove_if(rejections.begin(), rejections.end(), is_hidden), rejections.end());
      for (v1::ConfigRejection& rejection : rejections) show_reason(rejection.mutable_reason());
      if (const auto sum = by_name.find(summary.namespace_()); sum != by_name.end())
        AddClientCounts(summary.clients(), sum->second);
    }
  }
  // A member that was silent in an earlier round has named no suspects.
  suspects->unanswered_members = std::max(suspects->unanswered_members, unanswered);
  for (const auto& [name, counts] : by_name) counts->set_unanswered_members(suspects->unanswered_members);
}

// An address may have asked several members. Its latest fetch counts.
void AddFetches(const MemberAnswers& answers, const Visible& visible,
                const v1::ListConfigClientsRequest& request, v1::ListConfigClientsResponse* response) {
  std::map<std::pair<std::string, std::string>, v1::ConfigFetch> latest;
  for (const auto& [member, answer] : answers) {
    v1::ListConfigClientsResponse part;
    if (!answer.ok() || !part.ParseFromString(*answer)) continue;
    for (const v1::ConfigFetch& fetch : part.fetches()) {
      if (!visible.Config(fetch.namespace_()) || (request.only_orphaned() && !fetch.orphaned())) continue;
      v1::ConfigFetch& known = latest.try_emplace({fetch.namespace_(), fetch.address()}, fetch).first->second;
      if (fetch.age_ms() < known.age_ms()) known = fetch;
    }
  }
  for (auto& [key, fetch] : latest) {
    if (static_cast<uint32_t>(response->fetches_size()) >= request.limit()) return response->set_more(true);
    response->add_fetches()->Swap(&fetch);
  }
}

auto WorstFirstKey(const v1::ConfigClientInfo& client) {
  return std::tuple(client.state() != v1::CONFIG_CLIENT_STATE_REJECTED, !client.selected(), client.state(),
                    std::string_view(client.client_id()), std::string_view(client.peer_address()),
                    client.member_id());
}

// Keeps the first `limit` clients after the request's previous page.
void KeepWorstClients(const v1::ListConfigClientsRequest& request, v1::ListConfigClientsResponse* list) {
  std::vector<v1::ConfigClientInfo*> following;
  google::protobuf::RepeatedPtrField<v1::ConfigClientInfo> all;
  all.Swap(list->mutable_clients());
  for (v1::ConfigClientInfo& client : all) {
    if (!request.has_after() || WorstFirstKey(client) > WorstFirstKey(request.after()))
      following.push_back(&client);
  }
  if (following.size() > request.limit()) list->set_more(true);
  const auto end =
      following.begin() + static_cast<ptrdiff_t>(std::min<size_t>(following.size(), request.limit()));
  std::partial_sort(following.begin(), end, following.end(),
                    [](const auto* a, const auto* b) { return WorstFirstKey(*a) < WorstFirstKey(*b); });
  for (auto next = following.begin(); next != end; ++next) *list->add_clients() = std::move(**next);
}

v1::ListConfigClientsResponse JoinClients(const MemberAnswers& answers,
                                          const v1::ListConfigClientsRequest& request,
                                          const Visible& visible) {
  v1::ListConfigClientsResponse response;
  const auto limit = static_cast<int>(request.limit());
  PutTogether(
      answers, &v1::ListConfigClientsResponse::mutable_clients,
      request.worst_first() ? std::numeric_limits<int>::max() : limit,
      [](const v1::ConfigClientInfo& client) { return std::tie(client.namespace_(), client.client_id()); },
      [&](const v1::ConfigClientInfo& client) { return visible.Config(client.namespace_()); }, &response);
  // The members' totals would include the clients of hidden children.
  const auto listed = static_cast<uint32_t>(response.clients_size());
  if (request.worst_first()) {
    KeepWorstClients(request, &response);
    response.set_total(
        request.only_needing_restart() && !visible.everything()
            ? listed
            : SumOfRows<v1::ListConfigClientsResponse>(answers, &v1::ListConfigClientsResponse::total));
  } else if (!request.only_needing_restart()) {
    AddFetches(answers, visible, request, &response);
  }
  return response;
}

}  // namespace

ConfigClients::ConfigClients(ConfigStore& store, ConfigRights& rights, const Secrets& secrets,
                             ConfigWatches& watches, const RecentFetches& fetches, MemberQueries& queries)
    : store_(store),
      rights_(rights),
      secrets_(secrets),
      watches_(watches),
      fetches_(fetches),
      queries_(queries) {
  queries_.SetHandler(QueryKind::kConfigClients, std::bind_front(&ConfigClients::AnswerClients, this));
  queries_.SetHandler(QueryKind::kConfigClientCounts,
                      std::bind_front(&ConfigClients::AnswerClientCounts, this));
  for (const bool has_user : {false, true}) {
    queries_.SetHandler(has_user ? QueryKind::kConfigReportOfUser : QueryKind::kConfigReport,
                        [this, has_user](std::string_view question) {
                          const std::optional<ClientReport> report = ReportInQuestion(question, has_user);
                          v1::ReportConfigResponse answer;
                          answer.set_counted(report.has_value() && watches_.Report(*report));
                          return answer.SerializeAsString();
                        });
    queries_.SetHandler(has_user ? QueryKind::kConfigTakeBackOfUser : QueryKind::kConfigTakeBack,
                        [this, has_user](std::string_view question) {
                          if (const auto applied = ReportInQuestion(question, has_user))
                            watches_.TakeBack(*applied);
                          return std::string();
                        });
  }
}

void ConfigClients::Stop() {
  for (const QueryKind kind :
       {QueryKind::kConfigClients, QueryKind::kConfigReport, QueryKind::kConfigTakeBack,
        QueryKind::kConfigReportOfUser, QueryKind::kConfigTakeBackOfUser, QueryKind::kConfigClientCounts}) {
    queries_.SetHandler(kind, nullptr);
  }
}

void ConfigClients::Clients(const Caller& caller, v1::ListConfigClientsRequest request,
                            Done<v1::ListConfigClientsResponse> done) {
  absl::Status status = store_.CheckServing();
  if (status.ok() && (!request.namespace_().empty() || request.worst_first()))
    status = CheckConfigNamespace(request.namespace_());
  if (status.ok()) status = CheckLimit(request.limit(), config_limits::kList);
  if (!status.ok()) return done(status);
  if (request.limit() == 0) request.set_limit(config_limits::kListDefault);
  const std::string only = request.namespace_();
  rights_.ReadableConfigs(caller, only,
                          [this, caller, request = std::move(request),
                           done = std::move(done)](const absl::StatusOr<Visible>& visible) mutable {
                            if (!visible.ok()) return done(visible.status());
                            CollectClients(caller, std::move(request), *visible, std::move(done));
                          });
}

void ConfigClients::CollectClients(const Caller& caller, v1::ListConfigClientsRequest request,
                                   const Visible& visible, Done<v1::ListConfigClientsResponse> done) {
  // The other members do not know the caller, so hidden clients count against their limit.
  v1::ListConfigClientsRequest asked = request;
  if (request.namespace_().empty() && !visible.everything()) asked.set_limit(config_limits::kList);
  const std::string question = asked.SerializeAsString();
  AskMembers(store_.kernel(), queries_, QueryKind::kConfigClients, question, AnswerClients(question),
             config_limits::kMemberTimeLimit,
             [this, alive = store_.token(), caller, request = std::move(request), visible,
              header = store_.Header(), done = std::move(done)](const MemberAnswers& answers) mutable {
               if (!alive) return done(TableFeed::Stopping());
               v1::ListConfigClientsResponse response = JoinClients(answers, request, visible);
               *response.mutable_header() = std::move(header);
               for (v1::ConfigClientInfo& client : *response.mutable_clients())
                 ShowReason(secrets_, caller, request.reveal_reasons(), client.mutable_reason());
               done(std::move(response));
             });
}

std::string ConfigClients::AnswerClients(std::string_view question) const {
  v1::ListConfigClientsRequest request;
  v1::ListConfigClientsResponse response;
  if (!request.ParseFromArray(question.data(), static_cast<int>(question.size()))) return "";
  if (request.worst_first()) {
    watches_.List(request, std::numeric_limits<uint32_t>::max(), &response);
    response.set_total(static_cast<uint32_t>(response.clients_size()));
    KeepWorstClients(request, &response);
  } else {
    watches_.List(request, request.limit(), &response);
    fetches_.List(request, store_.catalog(), store_.kernel().loop().Now(), &response);
  }
  return response.SerializeAsString();
}

void ConfigClients::CountUsers(const std::string& name, Done<ConfigUsers> done) {
  v1::ListConfigClientsRequest request;
  request.set_namespace_(name);
  request.set_limit(config_limits::kListDefault);
  CollectClients(store_.kernel().own(), std::move(request),
                 store_.kernel().VisibleTo(store_.kernel().own(), internal::CONFIG_READ),
                 [done = std::move(done)](const absl::StatusOr<v1::ListConfigClientsResponse>& list) mutable {
                   if (!list.ok()) return done(list.status());
                   ConfigUsers users{.watching = static_cast<size_t>(list->clients_size()),
                                     .may_lack_some = !list->unanswered().empty()};
                   for (const v1::ConfigFetch& fetch : list->fetches())
                     ++(fetch.release() == 0 ? users.fetching_in_vain : users.fetching);
                   done(users);
                 });
}

uint32_t ConfigClients::CountOrphaned() const {
  v1::ListConfigClientsRequest request;
  request.set_only_orphaned(true);
  request.set_limit(config_limits::kList);
  v1::ListConfigClientsResponse list;
  watches_.List(request, request.limit(), &list);
  fetches_.List(request, store_.catalog(), store_.kernel().loop().Now(), &list);
  return static_cast<uint32_t>(list.clients_size() + list.fetches_size());
}

void ConfigClients::CountClients(const Caller& caller, bool reveal_reasons, v1::ListConfigsResponse list,
                                 Done<v1::ListConfigsResponse> done,
                                 std::shared_ptr<ConfigSuspects> suspects) {
  v1::ListConfigsResponse names;
  names.set_more(suspects != nullptr);
  for (const v1::ConfigSummary& summary : list.configs()) {
    if (summary.release() == 0) continue;
    v1::ConfigSummary& asked = *names.add_configs();
    asked.set_namespace_(summary.namespace_());
    asked.set_release(summary.release());
  }
  if (names.configs().empty() && suspects == nullptr) return done(std::move(list));
  const std::string question = names.SerializeAsString();
  AskMembers(store_.kernel(), queries_, QueryKind::kConfigClientCounts, question,
             AnswerClientCounts(question), config_limits::kMemberTimeLimit,
             [this, alive = store_.token(), caller, reveal_reasons, suspects = std::move(suspects),
              visible = store_.kernel().VisibleTo(caller, internal::CONFIG_READ).Untracked(),
              list = std::move(list), done = std::move(done)](const MemberAnswers& answers) mutable {
               if (!alive) return done(TableFeed::Stopping());
               const auto show = [&](std::string* reason) {
                 ShowReason(secrets_, caller, reveal_reasons, reason);
               };
               ConfigSuspects unused;
               AddAnswers(answers, visible, show, &list, suspects != nullptr ? suspects.get() : &unused);
               done(std::move(list));
             });
}

std::string ConfigClients::AnswerClientCounts(std::string_view question) const {
  v1::ListConfigsResponse names;
  if (!ParseRequest(question, &names)) return "";
  v1::ListConfigsResponse answer;
  if (names.more()) {
    std::set<std::string> others = watches_.Suspects();
    for (const v1::ConfigSummary& asked : names.configs()) others.erase(asked.namespace_());
    for (const std::string& name : others) answer.add_configs()->set_namespace_(name);
  }
  int reasons = 0;
  for (const v1::ConfigSummary& asked : names.configs()) {
    const ConfigNamespace* name_space = store_.catalog().Find(asked.namespace_());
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

void ConfigClients::Report(const Caller& caller, v1::ReportConfigRequest request,
                           Done<v1::ReportConfigResponse> done) {
  absl::Status status = store_.CheckServing(request.namespace_());
  if (status.ok()) status = CheckConfigText("client_id", request.client_id(), config_limits::kClientIdBytes);
  if (status.ok()) status = CheckConfigText("version", request.version(), config_limits::kVersionBytes);
  if (status.ok()) status = CheckConfigText("reason", request.reason(), config_limits::kReasonBytes);
  if (status.ok()) status = CheckConfigText("run_id", request.run_id(), config_limits::kRunIdBytes);
  if (status.ok() && request.closing() && request.run_id().empty())
    status = absl::InvalidArgumentError("closing needs the run_id that the client watches with");
  if (status.ok() && request.client_id().empty()) {
    status = absl::InvalidArgumentError("client_id is empty: give the id that the client watches with");
  }
  if (!status.ok()) return done(status);
  const std::string name = request.namespace_();
  rights_.Authorize(caller, internal::CONFIG_READ, name,
                    [this, caller, request = std::move(request),
                     done = std::move(done)](const absl::Status& allowed) mutable {
                      if (!allowed.ok()) return done(allowed);
                      ClientReport report{std::nullopt, std::move(request)};
                      if (rights_.IsAuthOn()) report.user = std::string(caller.user());
                      CountReport(report, std::move(done));
                    });
}

void ConfigClients::CountReport(const ClientReport& report, Done<v1::ReportConfigResponse> done) {
  v1::ReportConfigResponse response;
  *response.mutable_header() = store_.Header();
  if (watches_.Report(report)) {
    response.set_counted(true);
    return done(std::move(response));
  }
  // The client may watch on another member.
  AskMembers(store_.kernel(), queries_,
             report.user.has_value() ? QueryKind::kConfigReportOfUser : QueryKind::kConfigReport,
             QuestionOf(report), /*own_answer=*/"", config_limits::kMemberTimeLimit,
             [response = std::move(response), done = std::move(done)](const MemberAnswers& answers) mutable {
               for (const auto& [member, answer] : answers) {
                 v1::ReportConfigResponse part;
                 const bool counted = answer.ok() && part.ParseFromString(*answer) && part.counted();
                 if (counted) response.set_counted(true);
               }
               done(std::move(response));
             });
}

}  // namespace cairn::server
