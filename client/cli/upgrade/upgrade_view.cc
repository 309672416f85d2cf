#include "client/cli/upgrade/upgrade_view.h"

#include <cstdint>
#include <future>
#include <map>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "storage/ports/level.h"

namespace cairn::client {
namespace {

// The level of every build that does not implement GetUpgrade.
constexpr uint32_t kFirstLevel = storage::NumberOf(storage::Level::kFirstRelease);

template <typename Response>
struct EndpointAnswer {
  std::unique_ptr<Client> client;
  Response response;
};

// Makes one call at each endpoint, in parallel. Returns the successful answers of members of `cluster`.
template <typename Response>
std::vector<EndpointAnswer<Response>> CallEachEndpoint(const Session& session, const ClusterView& cluster,
                                                       const std::set<std::string>& endpoints,
                                                       absl::StatusOr<Response> (Client::*call)()) {
  std::vector<std::pair<std::unique_ptr<Client>, std::future<absl::StatusOr<Response>>>> calls;
  for (const std::string& endpoint : endpoints) {
    std::unique_ptr<Client> client = session.ClientOf(endpoint, Session::Absent::kTell);
    if (client == nullptr) continue;
    auto result = std::async(std::launch::async, call, client.get());
    calls.emplace_back(std::move(client), std::move(result));
  }
  std::vector<EndpointAnswer<Response>> answers;
  for (auto& [client, result] : calls) {
    absl::StatusOr<Response> response = result.get();
    if (!response.ok() || cluster.FindById(response->member_id()) == nullptr) continue;
    answers.push_back({std::move(client), *std::move(response)});
  }
  return answers;
}

std::set<std::string> AllKnownEndpoints(const Session& session, const ClusterView& cluster) {
  std::set<std::string> endpoints(session.endpoints().begin(), session.endpoints().end());
  for (const v1::ClusterMember& member : cluster.members) {
    if (const absl::StatusOr<std::string> endpoint = EndpointOf(member); endpoint.ok()) {
      endpoints.insert(*endpoint);
    }
  }
  return endpoints;
}

// `versions` holds the members that answered, by ID.
UpgradeView ViewWithoutLevels(const ClusterView& cluster, const std::map<uint64_t, std::string>& versions) {
  UpgradeView view;
  view.has_levels = false;
  view.upgrade.set_state(v1::GetUpgradeResponse::FINISHED);
  view.upgrade.set_level(kFirstLevel);
  view.upgrade.set_next_level(kFirstLevel);
  view.upgrade.set_leader_id(cluster.leader);
  for (const v1::ClusterMember& member : cluster.members) {
    v1::MemberBuild& build = *view.upgrade.add_members();
    build.set_member_id(member.id());
    build.set_name(member.name());
    build.set_started(member.started());
    if (const auto version = versions.find(member.id()); version != versions.end()) {
      build.set_version(version->second);
      build.set_newest_level(kFirstLevel);
      build.set_connected(true);
    }
  }
  return view;
}

// Asks the other endpoints if the first member knows no leader. That member may be cut off from the cluster.
UpgradeView PreferViewWithLeader(const Session& session, v1::GetUpgradeResponse first) {
  if (first.leader_id() == 0 && session.endpoints().size() > 1) {
    ClusterView cluster;
    for (const v1::MemberBuild& member : first.members())
      cluster.members.emplace_back().set_id(member.member_id());
    const std::set<std::string> endpoints(session.endpoints().begin(), session.endpoints().end());
    if (std::optional<UpgradeView> best = FindUpgradeView(session, cluster, endpoints))
      return *std::move(best);
  }
  return {.upgrade = std::move(first), .client = nullptr};
}

}  // namespace

std::optional<UpgradeView> FindUpgradeView(const Session& session, const ClusterView& cluster,
                                           const std::set<std::string>& endpoints) {
  std::optional<UpgradeView> best;
  int best_rank = -1;
  for (auto& [client, upgrade] : CallEachEndpoint(session, cluster, endpoints, &Client::GetUpgrade)) {
    // A member that knows no leader may be cut off, so its view is the last choice.
    const int rank = upgrade.leader_id() == 0 ? 0 : upgrade.leader_id() == upgrade.member_id() ? 2 : 1;
    if (rank <= best_rank) continue;
    best_rank = rank;
    best = UpgradeView{.upgrade = std::move(upgrade), .client = std::move(client)};
  }
  return best;
}

absl::StatusOr<UpgradeView> ViewUpgrade(Session& session) {
  absl::StatusOr<v1::GetUpgradeResponse> upgrade = session.client().GetUpgrade();
  if (upgrade.ok()) return PreferViewWithLeader(session, *std::move(upgrade));
  if (!absl::IsUnimplemented(upgrade.status())) return upgrade.status();

  const absl::StatusOr<ClusterView> cluster = ViewCluster(session);
  if (!cluster.ok()) return cluster.status();
  const std::set<std::string> endpoints = AllKnownEndpoints(session, *cluster);
  if (std::optional<UpgradeView> view = FindUpgradeView(session, *cluster, endpoints))
    return *std::move(view);

  std::map<uint64_t, std::string> versions;
  for (const auto& answer : CallEachEndpoint(session, *cluster, endpoints, &Client::Diagnose)) {
    versions[answer.response.member_id()] = answer.response.version();
  }
  if (versions.empty()) return upgrade.status();  // The servers are not cairn's.
  if (!cluster->linearizable) {
    // Only a quorum proves level 1. A cluster at a higher level refuses these members, so they cannot know.
    return absl::UnavailableError(
        "the feature level is unknown: the members that answer have no quorum, and their build has no "
        "feature levels");
  }
  return ViewWithoutLevels(*cluster, versions);
}

}  // namespace cairn::client
