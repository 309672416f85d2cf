#include "server/api/admin/move_to_tls.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/format_id.h"

namespace cairn::server {
namespace {

// A loopback port of its own beside https is a lasting setup for local clients.
bool HasPlainPortToClose(const std::vector<Url>& urls) {
  return std::ranges::any_of(urls, &Url::tls) && std::ranges::any_of(urls, [&urls](const Url& url) {
           return !url.tls && (!url.IsLoopback() || HasOtherScheme(urls, url));
         });
}

// Returns the commands of step 2 that the member table does not show yet.
std::vector<std::string> RestOfSecondStep(const std::vector<MemberInfo>& members) {
  const auto is_plain = [](const std::string& url) { return url.starts_with("http://"); };
  std::vector<std::string> rest;
  std::vector<std::string> to_restart;
  for (const MemberInfo& member : members) {
    const std::string name = member.name.empty() ? FormatId(member.id.value()) : member.name;
    if (std::ranges::any_of(member.peer_urls, is_plain))
      rest.push_back(absl::StrCat("cairn member update ", name, " --peer-urls https://HOST:PORT"));
    if (std::ranges::any_of(member.client_urls, is_plain)) to_restart.push_back(name);
  }
  if (!to_restart.empty()) {
    rest.push_back(absl::StrCat("give clients the CA and the https addresses, and restart ",
                                absl::StrJoin(to_restart, ", "), " with https in --advertise-client-urls"));
  }
  return rest;
}

}  // namespace

std::optional<v1::Finding> JudgeMoveToTls(raft::NodeId self, const SecurityState& state,
                                          const std::vector<MemberInfo>& members) {
  const bool is_moving =
      HasPlainPortToClose(state.listen_client_urls) || HasPlainPortToClose(state.listen_peer_urls);
  if (!is_moving && !(state.client_tls.has_value() && std::ranges::any_of(state.listen_peer_urls, &Url::tls)))
    return std::nullopt;
  v1::Finding finding;
  finding.set_check("tls");
  finding.set_severity(is_moving ? v1::Finding::NOTE : v1::Finding::OK);
  if (!is_moving) {
    finding.set_member_id(self.value());
    finding.set_text("clients and members connect by TLS");
  } else if (const std::vector<std::string> rest = RestOfSecondStep(members); !rest.empty()) {
    finding.set_text("the move to TLS has reached step 1 of 3: ports serve both http and https");
    finding.set_next_step(absl::StrCat("step 2: ", absl::StrJoin(rest, "; ")));
  } else {
    finding.set_member_id(self.value());
    finding.set_text(
        "the move to TLS has reached step 2 of 3: all advertised URLs are https, but http is still served");
    if (state.client_tls.has_value() && state.client_tls->open_plain_connections > 0)
      absl::StrAppend(finding.mutable_text(),
                      "; open plain connections of clients: ", state.client_tls->open_plain_connections);
    finding.set_next_step(
        "step 3: remove http from --listen-client-urls and --listen-peer-urls, and restart the member");
  }
  return finding;
}

}  // namespace cairn::server
