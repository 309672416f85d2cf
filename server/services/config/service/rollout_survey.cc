#include "server/services/config/service/rollout_survey.h"

#include <algorithm>
#include <deque>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "common/names/names.h"
#include "server/core/kernel/ask_members.h"
#include "server/services/config/limits.h"
#include "server/services/config/rollout/canaries.h"
#include "server/services/config/rollout/plan.h"

namespace cairn::server {
namespace {

void NameService(const WatchedService& name, v1::RolloutGuard* guard) {
  guard->set_service_namespace(name.name_space);
  guard->set_service(name.service);
}

absl::StatusOr<RolloutCensus> CensusOf(const v1::Rollout& asked, const MemberAnswers& answers) {
  RolloutCensus census{asked.plan(), {}, {}, {}};
  std::deque<internal::ConfigTotals> parsed;
  std::vector<const internal::ConfigTotals*> all;
  for (const auto& [member, answer] : answers) {
    if (answer.ok() && parsed.emplace_back().ParseFromString(*answer)) all.push_back(&parsed.back());
  }
  for (const internal::ConfigTotals& totals : parsed) census.services.MergeFrom(totals.services());
  const RolloutGroups groups(all);
  for (const auto& [hash, group] : groups.by_hash) census.namespaces.push_back(group.memory);

  v1::RolloutGuard* guard = census.plan.mutable_guard();
  // A member of b733c23 sets no id, and lists only its fetchers.
  const bool has_partial_answer =
      std::ranges::any_of(parsed, [](const auto& totals) { return totals.member_id() == 0; });
  const bool all_answered = all.size() == answers.size(), has_fetcher = groups.fetchers.HasInstance();
  if (guard->finds_services()) {
    const auto own = std::ranges::find(census.services, asked.namespace_(), &v1::RolloutService::namespace_);
    // A silent member may have all fetchers.
    if (!has_fetcher && own != census.services.end())
      NameService({own->service_namespace(), own->service()}, guard);
    if (!has_fetcher && own == census.services.end() && all_answered && !has_partial_answer)
      NameService({}, guard);
    if (!guard->service().empty()) ImplyLimitOnHealth(guard);
  } else if (!has_fetcher && census.services.empty() && !has_partial_answer && !census.plan.repair()) {
    // A service that is down has no instance, and needs its repair all the more.
    return absl::FailedPreconditionError(absl::StrCat(
        "no client of ", asked.namespace_(), all_answered ? "" : " at the members that answer",
        " has the id of an instance of the service ", QuotedInMessage(guard->service()), " in the namespace ",
        std::string(NamespaceOrDefault(guard->service_namespace())),
        ", so the guard would see nothing: compare cairn config clients with cairn service "
        "discover. A Spring application without the starter must have fetched from the IP address of exactly "
        "one instance. If the service is down, publish or roll back without a rollout"));
  }
  if (!groups.fetchers.empty()) census.warning = groups.fetchers.Warning(*guard);
  return census;
}

}  // namespace

RolloutSurvey::RolloutSurvey(ConfigStore& store, RolloutDesk::Clients clients, MemberQueries& queries)
    : store_(store), clients_(clients), queries_(queries) {
  queries_.SetHandler(QueryKind::kConfigCounts,
                      [this](std::string_view question) { return Count(question).SerializeAsString(); });
  queries_.SetHandler(QueryKind::kConfigHasInstance, [this](std::string_view question) {
    return std::string(Count(question).services().empty() ? "" : "1");
  });
}

void RolloutSurvey::Stop() {
  for (const auto kind : {QueryKind::kConfigCounts, QueryKind::kConfigHasInstance})
    queries_.SetHandler(kind, nullptr);
}

void RolloutSurvey::Ask(const std::string& name, const v1::RolloutPlan& plan, Done<RolloutCensus> done) {
  v1::Rollout asked;
  asked.set_namespace_(name);
  *asked.mutable_plan() = plan;
  // Clients that only fetch are known by their address, so all members must look in the same service.
  for (const WatchedService& service : ServicesOf(name)) {
    if (asked.plan().guard().service().empty() && clients_.fetchers.HasInstances(service))
      NameService(service, asked.mutable_plan()->mutable_guard());
  }
  const std::string question = asked.SerializeAsString();
  AskMembers(store_.kernel(), queries_, QueryKind::kConfigCounts, question,
             Count(question).SerializeAsString(), config_limits::kMemberTimeLimit,
             [asked, done = std::move(done)](const MemberAnswers& answers) mutable {
               done(CensusOf(asked, answers));
             });
}

// Counts as for a rollout that has just begun, and selects nobody.
internal::ConfigTotals RolloutSurvey::Count(std::string_view question) const {
  internal::ConfigTotals totals;
  v1::Rollout asked;
  if (!asked.ParseFromArray(question.data(), static_cast<int>(question.size()))) return totals;
  asked.mutable_plan()->clear_steps();
  ConfigNamespace planned;
  planned.name = asked.namespace_();
  planned.head.mutable_rollout()->set_id(INT64_MAX);
  planned.TakePlan(asked.plan());
  totals.set_member_id(store_.kernel().self().value());
  std::vector<RolloutClient> clients = clients_.watches.ClientsOf(planned);
  clients_.fetchers.Count(planned, clients, totals);
  clients_.runs.Count(planned, clients, totals);
  clients_.runs.Forget(planned.head.rollout().id());
  return totals;
}

}  // namespace cairn::server
