#include "server/access_control.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "absl/strings/escaping.h"
#include "server/api/access/access_service.h"
#include "server/api/access/auth_service.h"
#include "server/api/access/issuer_service.h"
#include "server/api/access/limit_service.h"
#include "server/api/etcd/etcd_error.h"
#include "server/api/shared/protocol.h"
#include "server/core/kernel/public_services.h"
#include "server/core/watch/watch_hub.h"
#include "server/services/access/fixed_token.h"

namespace cairn::server {

namespace {

AuditScope AuditScopeOf(const SecurityOptions& options) {
  if (options.audit_file.empty()) return options.audits ? AuditScope::kSecurity : AuditScope::kNothing;
  return options.audits_reads ? AuditScope::kReads : AuditScope::kWrites;
}

// A job's token of a few hours needs no warning.
std::vector<EndingToken> EndingTokens(const storage::AuthTable& table, absl::Time now) {
  constexpr size_t kListed = 10;
  std::vector<EndingToken> ending;
  for (const auto& [user, digest] : table.fixed_tokens()) {
    const internal::TokenRecord& token = *table.FindToken(digest);
    const absl::Time expiry = absl::FromUnixSeconds(token.expires_unix_s());
    const absl::Duration life = expiry - absl::FromUnixSeconds(token.created_unix_s());
    if (life > wire::SeenCertificates::kShortLife && expiry - now < std::min(life / 3, absl::Hours(30 * 24)))
      ending.push_back({user, absl::BytesToHexString(digest.substr(0, kTokenIdBytes)), expiry});
  }
  std::ranges::sort(ending, {}, &EndingToken::expiry);
  if (ending.size() > kListed) ending.resize(kListed);
  return ending;
}

}  // namespace

AccessControl::AccessControl(const Options& options, const Dependencies& dependencies)
    : options_(options),
      kernel_(dependencies.kernel),
      tls_(dependencies.tls),
      log_(dependencies.log),
      audit_(kernel_, dependencies.journal, log_,
             {options.name, AuditScopeOf(options.security), options.security.audit_file}),
      audit_lists_(kernel_, dependencies.queries, audit_),
      catch_ups_(kernel_),
      hashes_(kernel_.loop(), std::thread::hardware_concurrency() >= 8 ? 2 : 1),
      logins_(kernel_, catch_ups_, hashes_, dependencies.holds,
              {options.security.token_ttl, options.security.bcrypt_cost}),
      issuer_keys_(kernel_, log_, dependencies.fetch, dependencies.client_secrets),
      sign_ons_(dependencies.fetch, dependencies.client_secrets),
      jwts_(kernel_, catch_ups_, hashes_, issuer_keys_),
      token_ends_(kernel_, [this] { kernel_.watches().RecheckRights(); }),
      gate_(kernel_, catch_ups_, logins_, jwts_, token_ends_, usage_, options.security.token_ttl,
            options.security.plain_needs_login, options.join_existing),
      accounts_(kernel_, catch_ups_, hashes_, {options.security.bcrypt_cost, dependencies.has_instances}),
      callers_(
          kernel_, dependencies.queries, kernel_.rights().callers(),
          [this, recheck = dependencies.recheck_calls] {
            recheck();
            kernel_.watches().RecheckRights();
          },
          [this] {
            return !options_.UrlsOf("listen-dns-urls").empty() &&
                   !AnonymousReadsAllServices(kernel_.rights().table());
          }),
      root_reset_(kernel_, options.opened_dir.path(), log_) {
  kernel_.rights().SetOnNarrowed([this, recheck = dependencies.recheck_calls] {
    usage_.UpdateLimits();
    recheck();
    WarnOfOpenPeerPort();
  });
  WarnOfOpenPeerPort();
}

AccessControl::~AccessControl() { kernel_.rights().SetOnNarrowed(nullptr); }

void AccessControl::RegisterServices(const ApiContext& context, rpc::Server& server) {
  server.UseDialect(kEtcdDialect);
  RegisterAuthService(server, DoorContextPtr(new DoorContext(kernel_, EtcdOptionsOf(context))), accounts_,
                      logins_, jwts_);
  server.UseDialect(kCairnDialect);
  RegisterAccessService(server, kernel_, accounts_, callers_, audit_lists_);
  RegisterLimitCalls(server, kernel_, accounts_, context.users);
  RegisterIssuerCalls(server, kernel_, accounts_, issuer_keys_, jwts_, sign_ons_);
}

void AccessControl::WarnOfOpenPeerPort() {
  const SecurityState state = State();
  if (!state.auth_enabled || !state.peer_port_lacks_certificates || std::exchange(has_warned_, true)) return;
  log_.Warn(
      "authentication is on, but whoever reaches a peer port can act as root: use https with "
      "--peer-trusted-ca-file",
      {{"peer_urls", JoinUrls(options_.listen_peer_urls)}});
}

SecurityState AccessControl::State() const {
  const storage::AuthTable& table = kernel_.rights().table();
  SecurityState state;
  state.now = absl::Now();
  state.auth_enabled = table.enabled();
  state.is_open = table.is_open();
  state.peer_port_lacks_certificates = !options_.security.peer_tls.knows_its_clients() ||
                                       !std::ranges::all_of(options_.listen_peer_urls, &Url::tls);
  state.listen_client_urls = options_.listen_client_urls;
  state.listen_peer_urls = options_.listen_peer_urls;
  state.clients_can_pose_as_members = tls_.clients_can_pose_as_members();
  if (tls_.clients() != nullptr) state.client_tls = tls_.clients()->status();
  if (tls_.peers() != nullptr) state.peer_tls = tls_.peers()->status();
  state.ending_tokens = EndingTokens(table, state.now);
  for (const auto& [name, issuer] : table.issuers()) {
    // Only the leader fetches regularly, so the error of another member may be over.
    const IssuerKeys::LastFetch last = issuer_keys_.LastFetchOf(issuer);
    if (!last.error.empty() && state.now - last.time < IssuerKeys::kUsualPause)
      state.issuer_errors.emplace_back(name, last.error);
  }
  return state;
}

void AccessControl::AddMetrics(MetricFamilies* out) const {
  const Rights& rights = kernel_.rights();
  const storage::AuthTable& table = rights.table();
  out->Gauge("cairn_auth_enabled", "1 while authentication is on.", table.enabled() ? 1 : 0);
  out->Gauge("cairn_auth_open", "1 while callers without a login may do everything.",
             !table.enabled() || table.is_open() ? 1 : 0);
  out->Gauge("cairn_auth_tokens", "Valid session tokens.", table.session_token_count());
  out->Gauge("cairn_auth_tokens_ending", "Fixed tokens that expire soon, up to ten.",
             EndingTokens(table, absl::Now()).size());
  out->Counter("cairn_auth_logins_total", "Logins by password that succeeded at this member.",
               logins_.stats().succeeded);
  out->Counter("cairn_auth_login_failures_total", "Logins with a wrong name or password at this member.",
               logins_.stats().failed);
  out->Counter("cairn_auth_logins_limited_total", "Logins that a limit has turned away at this member.",
               logins_.stats().limited);
  out->Counter("cairn_auth_login_hashes_total", "Logins that needed a password hash.",
               logins_.stats().hashes);
  out->Gauge("cairn_auth_hashes_waiting", "Password hashes that wait for their thread.", hashes_.waiting());
  out->Counter("cairn_auth_refusals_total",
               "Calls and watches that this member has refused for a missing login or right.",
               rights.refusals());
  out->Counter("cairn_auth_jwt_verifications_total", "Signatures of JWTs that this member has checked.",
               jwts_.verifications());
  out->Counter("cairn_auth_key_fetches_total", "Times that this member has asked an issuer for its keys.",
               issuer_keys_.fetches());
  out->Counter("cairn_auth_key_fetch_failures_total",
               "Times that this member has not got the keys of an issuer.", issuer_keys_.failures());
  AddLimitMetrics(kernel_, usage_.limit_stats(), out);
  audit_.AddMetrics(out);
  tls_.AddMetrics(out);
}

}  // namespace cairn::server
