#include "server/services/config/service/rollout_survey.h"

#include <array>
#include <deque>
#include <functional>
#include <iterator>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/message_text.h"
#include "common/names/names.h"
#include "server/core/kernel/ask_members.h"
#include "server/services/config/limits.h"
#include "server/services/config/rollout/canaries.h"

namespace cairn::server {
namespace {

constexpr size_t kServicesNamed = 5;

// Where the instances of a namespace's clients may be. Members name a service with a digit before it, which
// gives its place. The lowest digit wins.
class ServicePlaces {
 public:
  explicit ServicePlaces(const std::string& name_space) : parts_(absl::StrSplit(name_space, '/')) {
    parts_.resize(3);
  }

  const std::string& application() const { return parts_[2]; }
  // The registry's namespace with the environment's name comes before the default one.
  std::array<std::string, 2> LinesFor(const std::string& service) const {
    const int rank = service == application() ? 0 : 1;
    return {absl::StrCat(rank, service), absl::StrCat(rank + 2, service)};
  }
  v1::RolloutGuard GuardOf(const std::string& line) const {
    v1::RolloutGuard guard;
    if (line.front() < '2' && parts_[1] != kDefaultNamespace) guard.set_service_namespace(parts_[1]);
    guard.set_service(line.substr(1));
    return guard;
  }

 private:
  std::vector<std::string> parts_;
};

FoundService ChooseService(const ServicePlaces& places, const std::set<std::string>& lines) {
  const v1::RolloutGuard best = places.GuardOf(*lines.begin());
  std::set<std::string> others;
  for (const std::string& line : lines) others.insert(places.GuardOf(line).service());
  others.erase(best.service());
  return {best.service_namespace(), best.service(),
          others.empty()
              ? ""
              : absl::StrCat("the guard does not watch the instances of ", absl::StrJoin(others, ", "),
                             ": to choose another service than ", best.service(), ", pass --service")};
}

absl::Status CheckAnswersOnInstances(const v1::Rollout& asked, const MemberAnswers& answers) {
  bool all_answered = true;
  for (const auto& [member, answer] : answers) {
    if (answer.ok() && !answer->empty()) return absl::OkStatus();
    all_answered = all_answered && answer.ok();
  }
  const v1::RolloutGuard& guard = asked.plan().guard();
  return absl::FailedPreconditionError(absl::StrCat(
      "no client of ", asked.namespace_(), all_answered ? "" : " at the members that answer",
      " has the id of an instance of the service ", QuotedInMessage(guard.service()), " in the namespace ",
      std::string(NamespaceOrDefault(guard.service_namespace())),
      ", so the guard would see nothing: compare cairn config clients with cairn service "
      "discover. A Spring application without the starter must have fetched from the IP address of exactly "
      "one instance. If the service is down, publish or roll back without a rollout"));
}

}  // namespace

RolloutSurvey::RolloutSurvey(ConfigStore& store, RolloutDesk::Clients clients, MemberQueries& queries)
    : store_(store), clients_(clients), queries_(queries) {
  queries_.SetHandler(QueryKind::kConfigServices, std::bind_front(&RolloutSurvey::AnswerServices, this));
  queries_.SetHandler(QueryKind::kConfigHasInstance,
                      std::bind_front(&RolloutSurvey::AnswerHasInstance, this));
  queries_.SetHandler(QueryKind::kConfigCounts, std::bind_front(&RolloutSurvey::AnswerCounts, this));
}

void RolloutSurvey::Stop() {
  for (const QueryKind kind :
       {QueryKind::kConfigServices, QueryKind::kConfigHasInstance, QueryKind::kConfigCounts})
    queries_.SetHandler(kind, nullptr);
}

void RolloutSurvey::FindService(const std::string& name, absl::AnyInvocable<void(const FoundService&)> done) {
  auto choose = [this, alive = store_.token(), places = ServicePlaces(name),
                 done = std::move(done)](const MemberAnswers& answers) mutable {
    std::set<std::string> lines;
    bool all_answered = true;
    for (const auto& [member, answer] : answers) {
      if (answer.ok()) lines.merge(std::set<std::string>(absl::StrSplit(*answer, '\n', absl::SkipEmpty())));
      all_answered = all_answered && answer.ok();
    }
    if (!lines.empty()) return done(ChooseService(places, lines));
    if (all_answered || !alive) return done({});
    // The silent member may have all clients. An instance that belongs to no client does not count anyway.
    for (const std::string& line : places.LinesFor(places.application())) {
      if (clients_.fetchers.HasInstances(places.GuardOf(line))) return done(ChooseService(places, {line}));
    }
    done({"", "",
          "a member did not answer, so the guard may have missed the service of its clients: if they have "
          "instances, start again with --service"});
  };
  AskMembers(store_.kernel(), queries_, QueryKind::kConfigServices, name, AnswerServices(name),
             config_limits::kMemberTimeLimit, std::move(choose));
}

// An id alone proves nothing, because all services of a host may use its name. So the service must also have
// the name of the application, or the name that the client gives itself.
std::string RolloutSurvey::AnswerServices(std::string_view question) const {
  const std::string name(question);
  const ServicePlaces places(name);
  std::set<std::string> lines;
  const auto look_for = [&](const std::string& service, const std::string& id) {
    for (const std::string& line : places.LinesFor(service)) {
      if (!lines.contains(line) && clients_.runs.InstanceOf(places.GuardOf(line), id).has_value())
        lines.insert(line);
    }
    while (lines.size() > kServicesNamed) lines.erase(std::prev(lines.end()));
  };
  clients_.watches.VisitClients(name, [&](const std::string& id, const std::string& client_name) {
    if (id.empty()) return;
    look_for(places.application(), id);
    look_for(client_name, id);
  });
  for (const std::string& line : places.LinesFor(places.application())) {
    FetcherSum fetchers;
    fetchers.Add(Count(name, places.GuardOf(line), 0));
    if (fetchers.HasInstance()) lines.insert(line);
  }
  return absl::StrJoin(lines, "\n");
}

void RolloutSurvey::CheckPlan(const std::string& name, const v1::RolloutPlan& plan, bool service_was_found,
                              Done<RolloutCensus> done) {
  if (plan.steps().empty()) return done(RolloutCensus());
  v1::Rollout asked;
  asked.set_namespace_(name);
  *asked.mutable_plan() = plan;
  const std::string question = asked.SerializeAsString();
  auto check = [this, alive = store_.token(), asked, question, service_was_found,
                done = std::move(done)](const MemberAnswers& counts) mutable {
    if (!alive) return done(TableFeed::Stopping());
    std::deque<internal::ConfigTotals> parsed;
    std::vector<const internal::ConfigTotals*> all;
    for (const auto& [member, answer] : counts) {
      if (answer.ok() && parsed.emplace_back().ParseFromString(*answer)) all.push_back(&parsed.back());
    }
    const RolloutGroups groups(all);
    const FetcherSum& fetchers = groups.fetchers;
    const v1::RolloutGuard& guard = asked.plan().guard();
    RolloutCensus census{{}, fetchers.empty() ? "" : fetchers.Warning(guard)};
    for (const auto& [hash, group] : groups.by_hash) census.namespaces.push_back(group.memory);
    // A service that is down has no instance, and needs its repair all the more.
    const bool is_repair = asked.plan().repair();
    if (guard.service().empty() || service_was_found || fetchers.HasInstance() || is_repair)
      return done(census);
    AskMembers(store_.kernel(), queries_, QueryKind::kConfigHasInstance, question,
               AnswerHasInstance(question), config_limits::kMemberTimeLimit,
               [alive, asked, census, done = std::move(done)](const MemberAnswers& answers) mutable {
                 const absl::Status status =
                     alive ? CheckAnswersOnInstances(asked, answers) : TableFeed::Stopping();
                 status.ok() ? done(census) : done(status);
               });
  };
  AskMembers(store_.kernel(), queries_, QueryKind::kConfigCounts, question, AnswerCounts(question),
             config_limits::kMemberTimeLimit, std::move(check));
}

// Counts as for a rollout that has just begun, and selects nobody.
internal::ConfigTotals RolloutSurvey::Count(const std::string& name, const v1::RolloutGuard& guard,
                                            uint32_t bake_s) const {
  v1::RolloutPlan plan;
  *plan.mutable_guard() = guard;
  plan.set_bake_s(bake_s);
  ConfigNamespace planned;
  planned.name = name;
  planned.head.mutable_rollout()->set_id(INT64_MAX);
  planned.TakePlan(plan);
  internal::ConfigTotals totals;
  std::vector<RolloutClient> clients = clients_.watches.ClientsOf(planned);
  clients_.fetchers.Count(planned, clients, totals);
  clients_.runs.Count(planned, clients, totals);
  clients_.runs.Forget(planned.head.rollout().id());
  return totals;
}

std::string RolloutSurvey::AnswerCounts(std::string_view question) const {
  v1::Rollout asked;
  if (!asked.ParseFromArray(question.data(), static_cast<int>(question.size()))) return "";
  return Count(asked.namespace_(), asked.plan().guard(), asked.plan().bake_s()).SerializeAsString();
}

std::string RolloutSurvey::AnswerHasInstance(std::string_view question) const {
  v1::Rollout asked;
  if (!asked.ParseFromArray(question.data(), static_cast<int>(question.size()))) return "";
  const auto has_instance = [&](const std::string& id) {
    return clients_.runs.InstanceOf(asked.plan().guard(), id).has_value();
  };
  return clients_.watches.HasClient(asked.namespace_(), has_instance) ? "1" : "";
}

}  // namespace cairn::server
