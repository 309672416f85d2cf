#include "client/cli/apply/cluster_state.h"

#include <algorithm>
#include <utility>

#include "client/cli/config/followers.h"
#include "client/cli/old_cluster.h"
#include "client/cli/security/auth_client.h"

namespace cairn::client::apply {
namespace {

// Reads one namespace, and more of its past only where the plan needs that.
class NamespaceReader {
 public:
  NamespaceReader(Client& client, const std::string& folder, const DeclaredConfig& declared,
                  NamespaceState* state)
      : config_(client), folder_(folder), declared_(declared), state_(*state) {}

  absl::Status Read(bool is_rolling_out, bool for_writing) {
    absl::StatusOr<Release> current = FetchRelease(config_, declared_.name, 0);
    if (!current.ok()) return current.status();
    state_.current = *std::move(current);
    state_.exists = is_rolling_out || number() != 0;
    if (!state_.exists) return absl::OkStatus();
    state_.history = {state_.current.details};
    if (declared_.seen == number()) state_.seen = state_.current.content;
    const bool agrees = !declared_.absent && IsSame(state_.current.content, declared_.content);
    if (agrees && !is_rolling_out && (!for_writing || is_known())) return absl::OkStatus();
    absl::Status status = ReadHistory();
    if (status.ok()) status = ReadRollout();
    if (status.ok() && !is_known()) status = ReadSeen();
    if (status.ok() && !agrees && !declared_.absent && !is_known()) status = FindChange();
    if (status.ok() && !agrees) status = declared_.absent ? ReadUsers() : ReadAborted();
    return status;
  }

 private:
  uint64_t number() const { return state_.current.details.number(); }
  bool is_known() const { return IsKnownToFolder(folder_, declared_, state_); }

  absl::Status ReadHistory() {
    constexpr uint32_t kPage = 200;
    v1::HistoryRequest request;
    request.set_namespace_(declared_.name);
    request.set_limit(kPage);
    for (state_.history.clear();; request.set_before(state_.history.back().number())) {
      const absl::StatusOr<v1::HistoryResponse> page = config_.History(request);
      if (!page.ok()) return page.status();
      state_.history.insert(state_.history.end(), page->releases().begin(), page->releases().end());
      if (!page->more() || page->releases().empty()) return absl::OkStatus();
    }
  }

  absl::Status ReadRollout() {
    v1::GetRolloutRequest request;
    request.set_namespace_(declared_.name);
    const absl::StatusOr<v1::GetRolloutResponse> answer = config_.GetRollout(request);
    if (!answer.ok()) return answer.status();
    state_.rollout = answer->rollout();
    state_.made_way_for_secret = MadeWayForSecret(config_, state_.rollout);
    // The rollout can have ended since the reads before. The plan then sees it running, or finds it aborted.
    for (v1::ConfigRelease& release : state_.history) {
      if (release.number() == state_.rollout.target() && state_.rollout.state() == v1::ROLLOUT_STATE_ABORTED)
        release.set_state(v1::RELEASE_STATE_ABORTED);
    }
    const bool has_just_completed =
        state_.rollout.state() == v1::ROLLOUT_STATE_COMPLETED && state_.rollout.target() > number();
    if (state_.rollout.state() != v1::ROLLOUT_STATE_RUNNING && !has_just_completed) return absl::OkStatus();
    absl::StatusOr<Release> target = FetchRelease(config_, declared_.name, state_.rollout.target());
    if (!target.ok()) return target.status();
    // A deletion keeps no release, and its namespace may have begun again.
    if (target->details.number() != 0) state_.target = *std::move(target);
    return absl::OkStatus();
  }

  absl::Status ReadSeen() {
    if (declared_.seen == 0 || state_.seen.has_value()) return absl::OkStatus();
    absl::StatusOr<Release> seen = FetchRelease(config_, declared_.name, declared_.seen);
    const bool was_target = seen.ok() && (seen->details.state() == v1::RELEASE_STATE_ABORTED ||
                                          seen->details.state() == v1::RELEASE_STATE_ROLLING_OUT);
    if (was_target) seen = ReadBaseOf(seen->details);
    if (seen.ok() && seen->details.number() != 0) state_.seen = std::move(seen->content);
    return seen.status();
  }

  absl::StatusOr<Release> ReadBaseOf(const v1::ConfigRelease& release) {
    if (release.base() == 0) return Release();
    return release.base() == number() ? state_.current
                                      : FetchRelease(config_, declared_.name, release.base());
  }

  absl::Status ReadAborted() {
    for (const v1::ConfigRelease* release : RecentAborts(state_)) {
      absl::StatusOr<Release> aborted = FetchRelease(config_, declared_.name, release->number());
      if (!aborted.ok()) return aborted.status();
      absl::StatusOr<Release> base = ReadBaseOf(*release);
      if (!base.ok()) return base.status();
      state_.aborted.push_back({release->number(), std::move(base->content), std::move(aborted->content)});
    }
    return absl::OkStatus();
  }

  // The newest releases may only have rotated secrets.
  absl::Status FindChange() {
    for (state_.changed_in = state_.current.details; state_.changed_in.base() != 0;) {
      const absl::StatusOr<Release> base = FetchRelease(config_, declared_.name, state_.changed_in.base());
      if (!base.ok() || base->details.number() == 0 || !IsSame(base->content, state_.current.content))
        return base.status();
      state_.changed_in = base->details;
    }
    return absl::OkStatus();
  }

  absl::Status ReadUsers() {
    v1::DescribeConfigRequest request;
    request.set_namespace_(declared_.name);
    const absl::StatusOr<v1::DescribeConfigResponse> answer = config_.Describe(request);
    if (!answer.ok()) return answer.status();
    state_.children.assign(answer->children().begin(), answer->children().end());
    state_.protections.assign(answer->demands().protections().begin(), answer->demands().protections().end());
    state_.followers = AskForFollowers(config_, declared_.name);
    return absl::OkStatus();
  }

  ConfigClient config_;
  const std::string& folder_;
  const DeclaredConfig& declared_;
  NamespaceState& state_;
};

}  // namespace

absl::StatusOr<Listing> ListScope(ConfigClient& config, const std::vector<std::string>& scope) {
  Listing listing;
  for (const std::string& prefix : scope.empty() ? std::vector<std::string>{""} : scope) {
    v1::ListConfigsRequest request;
    request.set_prefix(prefix);
    for (bool more = true; more;) {
      const absl::StatusOr<v1::ListConfigsResponse> page = config.List(request);
      if (!page.ok()) return page.status();
      if (absl::Status old = RefuseOldCluster(*page); !old.ok()) return old;
      listing.knows_guards = page->knows_guards();
      for (const v1::ConfigSummary& summary : page->configs()) {
        if (scope.empty() || IsInScope({prefix}, summary.namespace_()))
          listing.configs[summary.namespace_()] = summary;
        request.set_after(summary.namespace_());
      }
      more = page->more() && !page->configs().empty();
    }
  }
  return listing;
}

absl::StatusOr<Release> FetchRelease(ConfigClient& config, const std::string& name, uint64_t number) {
  v1::GetReleaseRequest request;
  request.set_namespace_(name);
  request.set_number(number);
  request.set_withhold_secrets(true);
  const absl::StatusOr<v1::GetReleaseResponse> stored = config.GetRelease(request);
  if (stored.ok()) return ReleaseOf(*stored);
  if (absl::IsNotFound(stored.status())) return Release();
  return stored.status();
}

absl::StatusOr<v1::ConfigGuard> FetchGuard(ConfigClient& config, const Listing& listing,
                                           const std::string& name) {
  const auto listed = listing.configs.find(name);
  if (listed == listing.configs.end() || !listed->second.guarded()) return v1::ConfigGuard();
  v1::DescribeConfigRequest request;
  request.set_namespace_(name);
  const absl::StatusOr<v1::DescribeConfigResponse> answer = config.Describe(request);
  if (answer.ok()) return answer->guard();
  if (absl::IsNotFound(answer.status())) return v1::ConfigGuard();
  return answer.status();
}

bool MadeWayForSecret(ConfigClient& config, const v1::Rollout& rollout) {
  if (rollout.state() != v1::ROLLOUT_STATE_ABORTED) return false;
  const absl::StatusOr<Release> next = FetchRelease(config, rollout.namespace_(), rollout.target() + 1);
  if (!next.ok() || next->details.revision() != rollout.mod_revision() || next->details.restored() != 0)
    return false;
  v1::DiffReleasesRequest request;
  request.set_namespace_(rollout.namespace_());
  request.set_from(rollout.base());
  request.set_to(next->details.number());
  request.set_withhold_secrets(true);
  const absl::StatusOr<v1::DiffReleasesResponse> answer = config.Diff(request);
  if (!answer.ok()) return false;
  const auto& changes = answer->diff().items();
  return !changes.empty() &&
         std::all_of(changes.begin(), changes.end(), [](const auto& each) { return each.after().secret(); });
}

absl::StatusOr<Rights> FetchRights(Client& client) {
  AuthClient auth(client);
  Rights rights;
  const absl::StatusOr<std::vector<v1::AccessRole>> roles = auth.DescribeRoles();
  if (!roles.ok()) return roles.status();
  for (const v1::AccessRole& role : *roles) {
    auto& grants = *(rights.roles[role.name()] = role).mutable_grants();
    const auto is_everything = [](const v1::Grant& grant) {
      return grant.kind() == v1::Grant::KIND_EVERYTHING;
    };
    grants.erase(std::remove_if(grants.begin(), grants.end(), is_everything), grants.end());
  }
  const absl::StatusOr<v1::DescribeAccessResponse> access = auth.Describe();
  if (!access.ok()) return access.status();
  rights.is_open = access->open();
  for (const v1::AccessUser& user : access->users())
    rights.users[user.name()].roles = {user.roles().begin(), user.roles().end()};
  const absl::StatusOr<v1::GetLimitsResponse> limits = auth.GetLimits("");
  if (!limits.ok()) return limits.status();
  for (const v1::GetLimitsResponse::User& user : limits->users())
    rights.users[user.name()].limits = user.limits();
  const absl::StatusOr<v1::ListQuotasResponse> quotas = auth.ListQuotas();
  if (!quotas.ok()) return quotas.status();
  for (const v1::Quota& quota : quotas->quotas()) rights.quotas[{quota.kind(), quota.name()}] = quota.bytes();
  const absl::StatusOr<v1::ListProtectionsResponse> protections = ConfigClient(client).ListProtections({});
  if (!protections.ok()) return protections.status();
  for (const v1::ConfigProtection& each : protections->protections()) rights.protections[each.scope()] = each;
  return rights;
}

absl::StatusOr<ClusterState> ReadCluster(Client& client, const Folder& folder, bool for_writing,
                                         Counter& counter) {
  ClusterState state;
  if (!folder.rights.empty()) {
    absl::StatusOr<Rights> rights = FetchRights(client);
    if (!rights.ok()) return rights.status();
    state.rights = *std::move(rights);
  }
  const absl::StatusOr<v1::WhoAmIResponse> caller = AuthClient(client).WhoAmI(/*with_rights=*/true);
  // Without a login, the call may be refused. The reads below then say whether that matters.
  if (caller.ok()) state.caller = *caller;
  if (!caller.ok() && (!folder.rights.empty() || absl::IsUnavailable(caller.status()) ||
                       absl::IsDeadlineExceeded(caller.status())))
    return caller.status();
  if (folder.scope.empty()) return state;
  ConfigClient config(client);
  absl::StatusOr<Listing> listing = ListScope(config, folder.scope);
  if (!listing.ok()) return listing.status();
  state.in_scope = *std::move(listing);
  state.namespaces.resize(folder.configs.size());
  absl::Status status = counter.InParallel(folder.configs.size(), [&](size_t at) {
    absl::StatusOr<v1::ConfigGuard> guard = FetchGuard(config, state.in_scope, folder.configs[at].name);
    if (!guard.ok()) return guard.status();
    state.namespaces[at].guard = *std::move(guard);
    const auto listed = state.in_scope.configs.find(folder.configs[at].name);
    return NamespaceReader(client, folder.name, folder.configs[at], &state.namespaces[at])
        .Read(listed != state.in_scope.configs.end() && listed->second.rolling_out(), for_writing);
  });
  if (!status.ok()) return status;
  std::set<std::string> tenants;
  for (size_t at = 0; at < folder.configs.size(); ++at) {
    const DeclaredConfig& declared = folder.configs[at];
    if (declared.rollout.has_value() && state.namespaces[at].current.content.empty())
      tenants.insert(declared.name.substr(0, declared.name.find('/')));
  }
  if (tenants.empty()) return state;
  listing = ListScope(config, {tenants.begin(), tenants.end()});
  if (!listing.ok()) return listing.status();
  state.in_tenants = *std::move(listing);
  return state;
}

}  // namespace cairn::client::apply
