#include "client/cli/cluster/shrink_command.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/arguments.h"
#include "client/cli/cluster/cluster_view.h"
#include "client/terminal/runs.h"
#include "client/terminal/text.h"
#include "common/doctor/examine.h"
#include "common/member_set.h"

namespace cairn::client {
namespace {

struct ShrinkArguments {
  size_t size = 0;
  std::string wait_limit = "1m";
  bool observers = false;
  bool yes = false;
};

// Returns the members to remove, the highest number first.
absl::StatusOr<std::vector<v1::ClusterMember>> MembersOutside(const ClusterView& view, size_t size) {
  std::vector<v1::ClusterMember> outside;
  std::set<size_t> voting;
  for (const v1::ClusterMember& member : view.members) {
    if (member.observer()) continue;
    const std::optional<size_t> number = doctor::NumberInSet(member);
    if (!number) {
      return absl::FailedPreconditionError(absl::StrCat(
          NameOf(member), " has no host like cairn-0, so this is no numbered set: use cairn member remove"));
    }
    if (*number >= size) outside.push_back(member);
    if (*number < size && member.votes()) voting.insert(*number);
  }
  if (!outside.empty() && voting.size() != size) {
    return absl::FailedPreconditionError(absl::StrCat("only ", voting.size(), " of the members 0 to ",
                                                      size - 1,
                                                      " vote: start them, and see cairn member list"));
  }
  // A member that joins in another's place leaves before that one.
  std::ranges::sort(outside, std::greater<>(), [](const v1::ClusterMember& member) {
    return std::pair(doctor::NumberInSet(member), !member.votes());
  });
  return outside;
}

// Returns the observers to remove, the highest number first. An observer that was added by hand stays.
std::vector<v1::ClusterMember> ObserversOutside(const ClusterView& view, size_t size) {
  std::vector<v1::ClusterMember> outside;
  for (const v1::ClusterMember& member : view.members) {
    const std::optional<size_t> number = doctor::NumberInSet(member);
    if (!member.observer() || !number || *number < size) continue;
    const std::string host = server::ParseUrl(member.peer_urls(0)).value_or(server::Url()).host;
    if (host.substr(0, host.find('.'))
            .ends_with(absl::StrCat("-", std::string(server::kObserverInfix), *number)))
      outside.push_back(member);
  }
  std::ranges::sort(outside, std::greater<>(), doctor::NumberInSet);
  return outside;
}

// A member that leaves could stop before it answers. The given endpoints come first, because they are
// reachable.
absl::StatusOr<std::unique_ptr<Client>> ClientOfStayingMember(Session& session, const ClusterView& view,
                                                              size_t size) {
  std::vector<std::string> endpoints = session.endpoints();
  for (const v1::ClusterMember& member : view.members) {
    if (const absl::StatusOr<std::string> endpoint = EndpointOf(member); endpoint.ok())
      endpoints.push_back(*endpoint);
  }
  for (const std::string& endpoint : endpoints) {
    std::unique_ptr<Client> client = session.ClientOf(endpoint, Session::Absent::kTell);
    const absl::StatusOr<etcdserverpb::StatusResponse> status = client->Status();
    const v1::ClusterMember* member = status.ok() ? view.FindById(status->header().member_id()) : nullptr;
    if (member != nullptr && member->votes() && doctor::NumberInSet(*member) < size) return client;
  }
  return absl::UnavailableError("no member that stays answers: name one in --endpoints");
}

// Repeats the removal while the cluster is between two leaders or two configurations.
absl::Status RemoveUntil(Client& client, uint64_t id, std::chrono::steady_clock::time_point deadline) {
  for (;; std::this_thread::sleep_for(std::chrono::milliseconds(200))) {
    absl::Status status = client.MemberRemove(id).status();
    if (status.ok() || absl::IsNotFound(status)) return absl::OkStatus();
    const bool may_pass =
        absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) || OutcomeUnknown(status);
    if (!may_pass || std::chrono::steady_clock::now() >= deadline) return status;
  }
}

int Shrink(Session& session, const ShrinkArguments& arguments) {
  if (arguments.size == 0 && !arguments.observers)
    return session.FailUsage(
        absl::InvalidArgumentError("at least one member must stay; only --observers can shrink to 0"));
  const absl::StatusOr<ClusterView> view = ViewCluster(session);
  if (!view.ok()) return session.Fail(view.status());
  // An old list could lack the very members that are to leave.
  if (!view->linearizable)
    return session.Fail(
        absl::UnavailableError("no quorum answers, so no member can be removed: see cairn doctor"));
  const auto outside =
      arguments.observers ? ObserversOutside(*view, arguments.size) : MembersOutside(*view, arguments.size);
  if (!outside.ok()) return session.Fail(outside.status());
  std::vector<std::string> names;
  for (const v1::ClusterMember& member : *outside) names.push_back(Printable(NameOf(member)));
  if (!outside->empty()) {
    const absl::Status confirmed = session.Confirm(
        absl::StrCat("these members leave the cluster: ", absl::StrJoin(names, ", ")), arguments.yes);
    if (!confirmed.ok()) return session.Fail(confirmed);
    const auto client =
        ClientOfStayingMember(session, *view, arguments.observers ? server::kMaxSetSize : arguments.size);
    if (!client.ok()) return session.Fail(client.status());
    const auto deadline =
        std::chrono::steady_clock::now() +
        absl::ToChronoNanoseconds(ParseTimeout(arguments.wait_limit).value_or(absl::ZeroDuration()));
    for (size_t i = 0; i < outside->size(); ++i) {
      if (const absl::Status removed = RemoveUntil(**client, (*outside)[i].id(), deadline); !removed.ok())
        return session.Fail(removed);
      if (!session.json()) session.out() << "member " << names[i] << " removed\n" << std::flush;
    }
  }
  if (session.json()) {
    session.PrintJson({{"size", arguments.size}, {"removed", names}});
  } else if (names.empty()) {
    session.out() << (arguments.observers ? "no observer of a set" : "no member") << " has the number "
                  << arguments.size << " or a higher one\n";
  } else if (arguments.observers) {
    session.out() << "Now stop them. An observer that restarts joins again.\n";
  } else {
    session.out() << "Now stop them, and set --member-set-size to " << arguments.size
                  << ". A member that restarts joins again.\n";
  }
  return kExitOk;
}

}  // namespace

void AddShrinkCommand(CLI::App& member, Action* action) {
  const auto arguments = std::make_shared<ShrinkArguments>();
  CLI::App* shrink = member.add_subcommand("shrink", "Remove the highest members of a numbered set");
  shrink->footer(
      "Run it before you lower the number of replicas. It removes one member at a time, the highest first, "
      "and\n"
      "can be repeated.\n\n"
      "Examples:\n"
      "  cairn member shrink 3                 removes cairn-4, then cairn-3\n"
      "  cairn member shrink 1 --observers     removes cairn-observer-1 and higher ones");
  shrink->add_option("size", arguments->size, "How many members stay")
      ->required()
      ->check(CLI::Range(size_t{0}, server::kMaxSetSize));
  shrink->add_flag("--observers", arguments->observers, "Remove observers, and leave the voters alone");
  AddWaitLimit(*shrink, &arguments->wait_limit);
  shrink->add_flag("--yes", arguments->yes, "Do not ask");
  Runs(shrink, action, arguments, Shrink);
}

}  // namespace cairn::client
