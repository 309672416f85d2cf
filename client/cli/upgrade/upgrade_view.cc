#include "client/cli/upgrade/upgrade_view.h"

#include <future>
#include <utility>
#include <vector>

#include "absl/status/status.h"

namespace cairn::client {
namespace {

// Asks all endpoints in parallel. Returns the successful answers of members of `cluster`.
std::vector<UpgradeView> AskEachEndpoint(const Session& session, const ClusterView& cluster,
                                         const std::set<std::string>& endpoints) {
  std::vector<std::pair<std::unique_ptr<Client>, std::future<absl::StatusOr<v1::GetUpgradeResponse>>>> calls;
  for (const std::string& endpoint : endpoints) {
    std::unique_ptr<Client> client = session.ClientOf(endpoint, Session::Absent::kTell);
    if (client == nullptr) continue;
    auto result = std::async(std::launch::async, &Client::GetUpgrade, client.get());
    calls.emplace_back(std::move(client), std::move(result));
  }
  std::vector<UpgradeView> answers;
  for (auto& [client, result] : calls) {
    const CallScope waiting(client->options());
    absl::StatusOr<v1::GetUpgradeResponse> response = result.get();
    if (!response.ok() || cluster.FindById(response->member_id()) == nullptr) continue;
    answers.push_back({*std::move(response), std::move(client)});
  }
  return answers;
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
  for (auto& [upgrade, client] : AskEachEndpoint(session, cluster, endpoints)) {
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
  if (!upgrade.ok()) return upgrade.status();
  return PreferViewWithLeader(session, *std::move(upgrade));
}

}  // namespace cairn::client
