// Finds out how far an upgrade is, even if some or all members run a build without feature levels.
//
// Thread safety: none; one command runs at a time.
#ifndef CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_VIEW_H_
#define CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_VIEW_H_

#include <memory>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "client/cli/cluster/cluster_view.h"
#include "client/client.h"
#include "client/terminal/session.h"
#include "proto/cairn/v1/admin.pb.h"

namespace cairn::client {

struct UpgradeView {
  v1::GetUpgradeResponse upgrade;
  // False if no member answered GetUpgrade. `upgrade` is then built from the members' Diagnose answers: the
  // level is 1, and `connected` means that the member answered this program.
  bool has_levels = true;
  // A client of the member that answered. Null if the session's own client got the answer, or if none did.
  std::unique_ptr<Client> client;
};

// Asks the session's endpoints first, and then the client URLs of all members.
absl::StatusOr<UpgradeView> ViewUpgrade(Session& session);

// Asks all `endpoints` at once. Prefers the leader's answer, and ignores answers from outside `cluster`.
std::optional<UpgradeView> FindUpgradeView(const Session& session, const ClusterView& cluster,
                                           const std::set<std::string>& endpoints);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_UPGRADE_UPGRADE_VIEW_H_
