#include <algorithm>
#include <chrono>
#include <cstddef>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/cluster/cluster_view.h"
#include "client/cli/cluster/commands.h"
#include "client/cli/cluster/knock.h"
#include "client/endpoint.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

using etcdserverpb::MemberListResponse;
using etcdserverpb::StatusResponse;

// One for each to ask, or why it is not known.
using Endpoints = std::vector<absl::StatusOr<std::string>>;

// A founder has no name until it publishes one, just like a member that was added and never started. Only
// cairn's own API tells the two apart.
bool HasEverStarted(Client& client, uint64_t id) {
  const absl::StatusOr<v1::ListMembersResponse> known = client.ListMembers();
  if (!known.ok()) return !absl::IsUnimplemented(known.status());
  return std::any_of(known->members().begin(), known->members().end(), [id](const v1::ClusterMember& member) {
    return member.id() == id && (member.started() || !member.name().empty());
  });
}

Endpoints EndpointsOf(Client& client, const MemberListResponse& members) {
  Endpoints endpoints;
  for (const etcdserverpb::Member& member : members.members()) {
    if (!member.clienturls().empty()) {
      endpoints.push_back(ParseEndpoint(member.clienturls(0)));
    } else if (!member.name().empty() || HasEverStarted(client, member.id())) {
      const std::string name = member.name().empty() ? FormatId(member.id()) : member.name();
      endpoints.emplace_back(
          absl::UnavailableError(absl::StrCat(name, " has not said yet where it listens for clients")));
    }
  }
  return endpoints;
}

// The endpoints given, or with `whole_cluster` one of each member; without a quorum as one member knows them.
// The members of a new cluster say where they listen a moment after it has begun: waits for that, up to the
// timeout.
absl::StatusOr<Endpoints> EndpointsToAsk(Session& session, bool whole_cluster) {
  if (!whole_cluster) return Endpoints(session.endpoints().begin(), session.endpoints().end());
  constexpr std::chrono::milliseconds kBetweenLooks{100};
  const auto deadline =
      std::chrono::steady_clock::now() + absl::ToChronoNanoseconds(session.client().options().timeout);
  for (;; std::this_thread::sleep_for(kBetweenLooks)) {
    absl::StatusOr<MemberListResponse> members = session.client().MemberList();
    if (!members.ok()) {
      absl::StatusOr<MemberListResponse> local = session.client().MemberList(/*linearizable=*/false);
      if (!local.ok()) return members.status();
      members = std::move(local);
    }
    Endpoints endpoints = EndpointsOf(session.client(), *members);
    const bool all_known =
        !endpoints.empty() &&
        std::all_of(endpoints.begin(), endpoints.end(), [](const auto& endpoint) { return endpoint.ok(); });
    if (all_known || std::chrono::steady_clock::now() >= deadline) return endpoints;
  }
}

// Asks all of them at the same time; the answers in the order of the endpoints.
template <typename Answer>
std::vector<Answer> AskEach(Session& session, const Endpoints& endpoints, Session::Absent absent,
                            Answer (*ask)(Client&)) {
  const CallScope waiting(session.client().options());
  std::vector<std::future<Answer>> asked;
  for (const absl::StatusOr<std::string>& endpoint : endpoints) {
    if (endpoint.ok()) {
      asked.push_back(std::async(
          std::launch::async, [ask, client = session.ClientOf(*endpoint, absent)] { return ask(*client); }));
    } else {
      asked.push_back(
          std::async(std::launch::deferred, [status = endpoint.status()] { return Answer{status}; }));
    }
  }
  std::vector<Answer> answers;
  for (auto& answer : asked) answers.push_back(answer.get());
  return answers;
}

absl::StatusOr<StatusResponse> AskStatus(Client& client) { return client.Status(); }

// etcd's status shows an observer as a learner.
bool IsObserver(Session& session, const std::string& endpoint, uint64_t id) {
  const auto list = session.ClientOf(endpoint, Session::Absent::kTell)->ListMembers();
  return list.ok() && std::ranges::any_of(list->members(), [id](const v1::ClusterMember& member) {
           return member.id() == id && member.observer();
         });
}

int ClusterStatus(Session& session, bool whole_cluster) {
  const auto endpoints = EndpointsToAsk(session, whole_cluster);
  if (!endpoints.ok()) return session.Fail(endpoints.status());
  const auto answers = AskEach(session, *endpoints, Session::Absent::kTell, AskStatus);

  Table table({"ENDPOINT", "MEMBER", "ROLE", ">TERM", ">REVISION", ">COMMITTED", ">APPLIED", ">DISK", "API",
               "ERRORS"});
  Json members = Json::array();
  bool all_answered = true;
  for (size_t i = 0; i < answers.size(); ++i) {
    const std::string endpoint = (*endpoints)[i].value_or("");
    Json json = {{"endpoint", endpoint}};
    if (!answers[i].ok()) {
      all_answered = false;
      const std::string error(answers[i].status().message());
      json["error"] = error;
      table.Add(
          {endpoint.empty() ? "-" : endpoint, "-", "-", "-", "-", "-", "-", "-", "-", Printable(error)});
    } else {
      const StatusResponse& status = *answers[i];
      json["status"] = ToJson(status);
      const uint64_t id = status.header().member_id();
      std::string role = status.leader() == id ? "leader" : "follower";
      if (status.islearner()) role = IsObserver(session, endpoint, id) ? "observer" : "learner";
      table.Add({endpoint, FormatId(status.header().member_id()), role, absl::StrCat(status.raftterm()),
                 absl::StrCat(status.header().revision()), absl::StrCat(status.raftindex()),
                 absl::StrCat(status.raftappliedindex()), FormatBytes(status.dbsize()),
                 Printable(status.version()), Printable(absl::StrJoin(status.errors(), "; "))});
    }
    members.push_back(std::move(json));
  }
  if (session.json()) {
    session.PrintJson({{"members", members}});
  } else {
    table.Print(session.out());
  }
  return all_answered ? kExitOk : kExitFailed;
}

struct Health {
  absl::Status status;
  absl::Duration took = absl::ZeroDuration();
  int alarms = 0;
};

// A linearizable read goes through a quorum; the key need not be there.
Health AskHealth(Client& client) {
  etcdserverpb::RangeRequest request;
  request.set_key("health");
  request.set_count_only(true);
  const auto begun = std::chrono::steady_clock::now();
  Health health;
  health.status = client.Range(request).status();
  health.took = absl::FromChrono(std::chrono::steady_clock::now() - begun);
  // A member refuses a right only after it has asked the quorum.
  if (absl::IsPermissionDenied(health.status)) health.status = absl::OkStatus();
  if (!health.status.ok()) return health;
  const auto alarms = client.Alarms();
  health.status = alarms.status();
  if (!alarms.ok()) return health;
  for (const etcdserverpb::AlarmMember& alarm : alarms->alarms()) {
    // A member whose data differs fails by its read, and the others are well.
    if (alarm.alarm() != etcdserverpb::CORRUPT) ++health.alarms;
  }
  return health;
}

// A rolling restart stops the next member after this check, so the remaining ones must reach each other.
Health AskHealthInCluster(Client& client) {
  const auto begun = std::chrono::steady_clock::now();
  Health health = AskHealth(client);
  while (health.status.ok()) {
    const std::string missing = FindMissingLink(client);
    if (missing.empty()) break;
    if (absl::FromChrono(std::chrono::steady_clock::now() - begun) >= client.options().timeout) {
      health.status = absl::UnavailableError(missing);
    } else {
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  }
  return health;
}

Health AskHealthWithoutLogin(Client& client) {
  const auto begun = std::chrono::steady_clock::now();
  const absl::StatusOr<doctor::SignOfLife> sign = Knock(client);
  absl::Status status = sign.status();
  if (sign.ok() && !sign->knows_leader) status = absl::UnavailableError("it knows of no leader");
  if (sign.ok() && sign->is_new) status = absl::UnavailableError("it is new, and has not caught up");
  return {status, absl::FromChrono(std::chrono::steady_clock::now() - begun)};
}

int CheckHealth(Session& session, bool whole_cluster, bool without_login) {
  const auto endpoints = EndpointsToAsk(session, whole_cluster);
  if (!endpoints.ok()) return session.Fail(endpoints.status());
  const auto ask = without_login ? AskHealthWithoutLogin : whole_cluster ? AskHealthInCluster : AskHealth;
  const std::vector<Health> answers = AskEach(session, *endpoints, Session::Absent::kWait, ask);

  Table table({"ENDPOINT", "HEALTH", ">TOOK", "ERROR"});
  Json members = Json::array();
  bool all_healthy = !answers.empty();
  for (size_t i = 0; i < answers.size(); ++i) {
    const Health& health = answers[i];
    const std::string endpoint = (*endpoints)[i].value_or("");
    const bool healthy = health.status.ok() && health.alarms == 0;
    std::string error(health.status.message());
    if (health.alarms > 0) error = absl::StrCat(health.alarms, " alarm(s) raised");
    table.Add({endpoint.empty() ? "-" : endpoint, healthy ? "healthy" : "unhealthy",
               FormatElapsed(health.took), Printable(error)});
    Json json = {
        {"endpoint", endpoint}, {"healthy", healthy}, {"took_ms", absl::ToDoubleMilliseconds(health.took)}};
    if (!error.empty()) json["error"] = error;
    members.push_back(std::move(json));
    all_healthy = all_healthy && healthy;
  }
  if (session.json()) {
    session.PrintJson({{"healthy", all_healthy}, {"members", members}});
  } else {
    table.Print(session.out());
  }
  return all_healthy ? kExitOk : kExitNo;
}

int MoveLeader(Session& session, const std::string& target_text) {
  const absl::StatusOr<ClusterView> view = ViewCluster(session);
  if (!view.ok()) return session.Fail(view.status());
  const auto target = view->Find(target_text);
  if (!target.ok()) return session.Fail(target.status());
  const v1::ClusterMember* leader = view->FindById(view->leader);
  if (leader == nullptr) return session.Fail(absl::UnavailableError("the cluster has no leader now"));
  if (leader->id() != target->id()) {
    const absl::StatusOr<std::string> endpoint = EndpointOf(*leader);
    if (!endpoint.ok()) return session.Fail(endpoint.status());
    const absl::Status moved = session.ClientOf(*endpoint)->MoveLeader(target->id());
    if (!moved.ok()) return session.Fail(moved);
  }
  if (session.json()) {
    session.PrintJson({{"from", FormatId(leader->id())}, {"to", FormatId(target->id())}});
  } else if (leader->id() == target->id()) {
    session.out() << NameOf(*target) << " leads already\n";
  } else {
    session.out() << "leadership moved from " << NameOf(*leader) << " to " << NameOf(*target) << '\n';
  }
  return kExitOk;
}

}  // namespace

void AddClusterCommands(CLI::App& app, Action* action) {
  CLI::App* status = app.add_subcommand("status", "Show the state of members");
  status->footer(
      "Examples:\n"
      "  cairn status\n"
      "  cairn status --cluster      every member, found through the ones given");
  auto status_of_all = std::make_shared<bool>(false);
  status->add_flag("--cluster", *status_of_all, "Ask every member of the cluster");
  status->callback(
      [=] { *action = [=](Session& session) { return ClusterStatus(session, *status_of_all); }; });

  CLI::App* health = app.add_subcommand("health", "Check that members answer through a quorum");
  health->footer(
      "Ends with 3 when one is unhealthy.\n\n"
      "Examples:\n"
      "  cairn health\n"
      "  cairn health --cluster --timeout 1s");
  auto health_of_all = std::make_shared<bool>(false);
  CLI::Option* of_all = health->add_flag("--cluster", *health_of_all, "Ask every member of the cluster");
  auto without_login = std::make_shared<bool>(false);
  health
      ->add_flag("--without-login", *without_login,
                 "Check only that the member knows a leader, as for a container")
      ->excludes(of_all);
  health->callback([=] {
    *action = [=](Session& session) { return CheckHealth(session, *health_of_all, *without_login); };
  });

  CLI::App* move_leader = app.add_subcommand("move-leader", "Hand leadership to another member");
  move_leader->footer(
      "Examples:\n"
      "  cairn move-leader m2\n"
      "  cairn move-leader 8e9e05c52164694d");
  auto target = std::make_shared<std::string>();
  move_leader->add_option("member", *target, "The name or id of the member that shall lead")->required();
  move_leader->callback([=] { *action = [=](Session& session) { return MoveLeader(session, *target); }; });
  AddMemberCommands(app, action);
  AddMaintenanceCommands(app, action);
}

}  // namespace cairn::client
