// A stream, a long poll or a TCP connection remembers the rights to read that it has used, and the gate
// checks them after each change of rights. An API therefore needs no code to end a stream. etcd's streams opt
// out, because the watch hub cancels single watches.
//
// A limited user's call waits before it is refused, because many clients do not repeat a refused call.
//
// A cluster that is in use stays open until `cairn auth close`. Refused heartbeats would otherwise make every
// service expire.
#include "server/services/access/gatekeeper.h"

#include <optional>
#include <utility>

#include "server/services/access/fixed_token.h"
#include "server/services/access/jwt.h"
#include "server/services/access/new_member.h"
#include "server/services/access/session_token.h"

namespace cairn::server {
namespace {

storage::Need NeedOfRule(Rule rule) {
  using enum storage::Need::Kind;
  switch (rule) {
    case Rule::kLogin:
      return {kLogin};
    case Rule::kKeys:
      return {kAnyKey};
    case Rule::kServiceList:
      return {.kind = kLoginOrAnyGrant, .right = internal::SERVICE_READ};
    case Rule::kConfigList:
      return {.kind = kLoginOrAnyGrant, .right = internal::CONFIG_READ};
    case Rule::kServiceRead:
      return {.kind = kAnyGrant, .right = internal::SERVICE_READ};
    case Rule::kServiceWrite:
      return {.kind = kAnyGrant, .right = internal::SERVICE_WRITE};
    case Rule::kConfigRead:
      return {.kind = kAnyGrant, .right = internal::CONFIG_READ};
    case Rule::kConfigDraft:
      return {.kind = kAnyGrant, .right = internal::CONFIG_DRAFT};
    case Rule::kConfigPublish:
      return {.kind = kAnyGrant, .right = internal::CONFIG_PUBLISH};
    case Rule::kConfigPublishOrDraft:
      return {.kind = kAnyGrantOrDraft, .right = internal::CONFIG_PUBLISH};
    case Rule::kConfigRollout:
      return {.kind = kAnyGrant, .right = internal::CONFIG_ROLLOUT};
    case Rule::kConfigApprove:
      return {.kind = kAnyGrant, .right = internal::CONFIG_APPROVE};
    case Rule::kZooKeeperRead:
      return {.kind = kAnyGrant, .right = internal::ZOOKEEPER_READ};
    case Rule::kClusterRead:
      return {.kind = kAnyGrant, .right = internal::CLUSTER_READ};
    case Rule::kClusterOperate:
      return {.kind = kAnyGrant, .right = internal::CLUSTER_OPERATE};
    case Rule::kClusterBackup:
      return {.kind = kAnyGrant, .right = internal::CLUSTER_BACKUP};
    case Rule::kEverything:
      return {kEverything};
    case Rule::kOpen:
    case Rule::kByRequest:
    case Rule::kRoot:
      break;
  }
  return {kRoot};
}

bool NeedsCaughtUpMember(const Route& route) {
  return route.rule != Rule::kOpen && !route.Has(kDescribesMember);
}

Caller CallerWith(Login login, const Route& route) {
  return {std::make_shared<const Login>(std::move(login)), &route};
}

}  // namespace

ClientError Gatekeeper::Admit(Origin& origin, const Route& route, std::string_view token, Attempt attempt,
                              Caller* caller) {
  if (kernel_.IsNew() && NeedsCaughtUpMember(route)) return RefuseIfNew(kernel_);
  const bool prepared = attempt == Attempt::kFinal;
  // etcd's clients send their expired token along when they log in again.
  if (route.rule == Rule::kOpen &&
      !(route.Has(kTakesFixedToken) && IsFixedToken(Secret(WithoutBearer(token)))))
    token = {};
  if (origin.valid_in != version() || origin.token != token ||
      (origin.login->jwt != nullptr && jwts_.HasExpired(*origin.login->jwt))) {
    ClientError error = Identify(origin, route, token, prepared);
    if (error != ClientError::kOk && route.rule == Rule::kOpen) error = Identify(origin, route, {}, prepared);
    if (error != ClientError::kOk) {
      std::shared_ptr<Usage> usage = usage_.Of({}, origin.address);
      if (!prepared) {
        if (attempt == Attempt::kFirst) ++usage->calls;
        return error;
      }
      *caller = CallerWith({.address = origin.address, .kind = LoginKind::kBadToken, .usage = usage}, route);
      if (route.Has(kOutlivesBadToken)) return ClientError::kOk;
      const std::string_view secret = WithoutBearer(token);
      rights_.Refuse(*caller, {error},
                     HasFormOfFixedToken(secret) ? token_uses_.RefusedLogin(secret) : "a login");
      return error;
    }
  }
  if (attempt == Attempt::kFirst) ++origin.login->usage->calls;
  if (route.keeps_rights) {
    Login login = *origin.login;
    login.call = std::make_shared<CallRights>();
    *caller = CallerWith(std::move(login), route);
  } else {
    caller->Set(origin.login, &route);
  }
  const ClientError error = ApplyRule(origin, *caller, /*is_final=*/prepared);
  if (origin.login->usage->limiter == nullptr || error != ClientError::kOk) return error;
  return ApplyLimits(origin, route, attempt);
}

ClientError Gatekeeper::ApplyLimits(Origin& origin, const Route& route, Attempt attempt) {
  const std::shared_ptr<Usage>& usage = origin.login->usage;
  Limiter& limiter = *usage->limiter;
  // Consul's clients renew a session on any connection, so a surplus connection must serve that too.
  if (origin.connection.count() != &usage->connections &&
      (route.is_limited || !limiter.IsFull(&Usage::connections))) {
    if (limiter.MayHold(&Usage::connections)) {
      origin.connection = Holding(usage, &Usage::connections);
    } else if (!route.dialect->serves_late_reads || route.changes) {
      return ClientError::kConnectionLimit;
    }
  }
  if (!route.is_limited || route.Has(kLimitsOwnRequests)) return ClientError::kOk;
  if (attempt == Attempt::kFirst)
    return limiter.TryCall(route.lane) ? ClientError::kOk : ClientError::kRateLimit;
  limiter.ChargeCall(route.lane);
  return ClientError::kOk;
}

ClientError Gatekeeper::Identify(Origin& origin, const Route& route, std::string_view token, bool prepared) {
  Login login{.address = origin.address};
  if (!origin.common_name.empty() && origin.certificate_use == Origin::CertificateUse::kLogin) {
    login.user = origin.common_name;
    login.kind = LoginKind::kCertificate;
  }
  if (!token.empty()) {
    const std::optional<BasicLogin> basic = ReadBasicLogin(token);
    const bool has_password = basic.has_value() && !IsFixedToken(basic->password);
    const std::string_view secret = basic.has_value() ? basic->password.Reveal() : WithoutBearer(token);
    const std::optional<ClientError> by_jwt = ReadJwt(secret, route, &login);
    const ClientError error = by_jwt.has_value() ? *by_jwt
                              : has_password     ? ReadPassword(*basic, route, &login)
                                                 : ReadToken(secret, route, prepared, &login);
    if (error != ClientError::kOk) return error;
    // An open cluster serves the call as one without a login.
    if (login.fixed_token.empty() && rights_.table().enabled() && HasFormOfFixedToken(secret) &&
        token_uses_.Knows(secret) &&
        token_uses_.IsNewToAudit({.address = login.address, .fixed_token = DigestOfToken(secret) + " ended"},
                                 kernel_.loop().Now()))
      rights_.audit().Record({CallerWith(login, route), "ignore " + token_uses_.RefusedLogin(secret)});
  }
  login.usage = usage_.Of(login.user, login.address);
  // A probe or a new login must not cost a connection its place within its user's limit.
  if (login.usage->limiter == nullptr && (route.rule != Rule::kOpen || origin.connection.count() == nullptr))
    origin.connection = Holding(login.usage, &Usage::connections);
  origin.token = token;
  origin.login = std::make_shared<const Login>(std::move(login));
  origin.valid_in = version();
  return ClientError::kOk;
}

// While the cluster is open, nobody is cut off who still sends a login that was meant for a proxy or for
// another server.
bool Gatekeeper::Ignores(const BasicLogin& basic) const {
  const storage::AuthTable& table = rights_.table();
  return !table.enabled() || (table.is_open() && table.FindUser(basic.user) == nullptr);
}

// Spring's and Eureka's clients can send a token only as a password. The user's name then has no meaning.
bool Gatekeeper::IsFixedToken(const Secret& password) const {
  if (!HasFormOfFixedToken(password.Reveal())) return false;
  const internal::TokenRecord* record = rights_.table().FindToken(DigestOfToken(password.Reveal()));
  return record != nullptr && record->fixed();
}

ClientError Gatekeeper::ReadPassword(const BasicLogin& basic, const Route& route, Login* login) {
  if (Ignores(basic)) {
    constexpr size_t kMaxListedNameBytes = 256;
    if (!rights_.table().enabled() && !basic.user.empty() && basic.user.size() <= kMaxListedNameBytes) {
      rights_.callers().AddLoginAttempt(CallerWith(*login, route), basic.user, kernel_.loop().Now());
    }
    return ClientError::kOk;
  }
  login->credentials = logins_.Recognize(login->address, basic.user, basic.password);
  login->user = basic.user;
  login->kind = LoginKind::kPassword;
  if (login->credentials != 0) return ClientError::kOk;
  return logins_.IsBlocked(login->address, basic.user) ? ClientError::kTooManyRequests
                                                       : ClientError::kAuthFailed;
}

ClientError Gatekeeper::ReadToken(std::string_view token, const Route& route, bool prepared, Login* login) {
  const storage::AuthTable& table = rights_.table();
  if (!table.enabled()) {
    // Authentication may be on in entries that this member has not applied.
    const bool is_ahead = IndexOfToken(token) > kernel_.store_status().applied_index().value();
    return is_ahead && !prepared ? ClientError::kInvalidAuthToken : ClientError::kOk;
  }
  std::string digest = DigestOfToken(token);
  const internal::TokenRecord* record = table.FindToken(digest);
  if (record == nullptr) {
    if (const Logins::RescueToken* rescue = logins_.FindRescueToken(digest)) {
      login->user = rescue->user;
      login->credentials = rescue->credentials;
      login->kind = LoginKind::kSessionToken;
      StartRenewalRound();
      return ClientError::kOk;
    }
    // As in Ignores(). The client of an expired session token must learn that it has to log in again.
    const bool is_foreign = route.is_http && table.is_open() && IndexOfToken(token) == 0;
    return is_foreign ? ClientError::kOk : ClientError::kInvalidAuthToken;
  }
  login->user = record->user();
  login->credentials = record->credentials();
  if (!record->fixed()) {
    login->kind = LoginKind::kSessionToken;
    Renew(record->lease());
    return ClientError::kOk;
  }
  login->kind = LoginKind::kFixedToken;
  login->fixed_token = std::move(digest);
  token_uses_.Remember(login->fixed_token, login->user);
  if (!token_ends_.Admit(login->fixed_token, *record)) return ClientError::kInvalidAuthToken;
  if (rights_.audit().Covers(AuditScope::kWrites) && token_uses_.IsNewToAudit(*login, kernel_.loop().Now()))
    rights_.audit().Record({.caller = CallerWith(*login, route),
                            .target = "log in by " + TokenUses::NameOf(login->fixed_token),
                            .is_routine = true});
  return ClientError::kOk;
}

std::optional<ClientError> Gatekeeper::ReadJwt(std::string_view token, const Route& route, Login* login) {
  if (!HasFormOfJwt(token) || !rights_.table().enabled()) return std::nullopt;
  login->jwt = jwts_.Recognize(token);
  if (login->jwt == nullptr)
    return jwts_.IsMeantForCluster(token) ? std::optional(ClientError::kInvalidAuthToken) : std::nullopt;
  login->user = login->jwt->user;
  login->kind = LoginKind::kJwt;
  token_ends_.Admit(*login->jwt);
  if (jwts_.IsNewToAudit(*login->jwt)) rights_.audit().Record({CallerWith(*login, route), "log in"});
  return ClientError::kOk;
}

// The caller learns only that its token is invalid. The audit log gets the reason.
void Gatekeeper::PrepareJwt(const Caller& caller, Secret token, absl::AnyInvocable<void(ClientError)> done) {
  jwts_.Verify(caller.address(), std::move(token),
               [this, caller, done = std::move(done)](const JwtVerdict& verdict) mutable {
                 const storage::AuthTable& table = rights_.table();
                 const bool is_like_any_token =
                     verdict.is_foreign && (table.is_open() || table.issuers().empty());
                 if (verdict.login != nullptr || is_like_any_token || !table.enabled())
                   return done(ClientError::kOk);
                 rights_.Refuse(caller, {verdict.error}, "a login by JWT: " + verdict.problem);
                 done(caller.route()->Has(kOutlivesBadToken) ? ClientError::kOk : verdict.error);
               });
}

bool Gatekeeper::SendsElsewhere(const Route& route) const {
  // Most members catch up within this time, so their first calls wait.
  constexpr absl::Duration kQuickJoin = absl::Seconds(1);
  if (!kernel_.IsNew() || !(NeedsCaughtUpMember(route) || route.Has(kDescribesLogins))) return false;
  // While a cluster is being founded, no other member is better off.
  const bool has_cluster = joins_ || kernel_.store_status().revision() > storage::Revision(1);
  return has_cluster && kernel_.loop().Now() - started_at_ >= kQuickJoin;
}

void Gatekeeper::Prepare(const Origin& origin, const Route& route, std::string_view token, Attempt next,
                         absl::AnyInvocable<void(ClientError)> done) {
  if (next == Attempt::kAfterDelay) {
    const bool is_served = route.dialect->serves_late_reads && !route.changes;
    return origin.login->usage->limiter->Wait(route.lane,
                                              is_served ? Limiter::Late::kServed : Limiter::Late::kRefused,
                                              [done = std::move(done)](bool may_run) mutable {
                                                done(may_run ? ClientError::kOk : ClientError::kRateLimit);
                                              });
  }
  if (!kernel_.IsNew() || !NeedsCaughtUpMember(route))
    return PrepareLogin(origin.address, route, token, std::move(done));
  // Such a member waits for an operator, so the call had better go elsewhere at once.
  if (kernel_.HasOldLevel() && SendsElsewhere(route))
    return kernel_.loop().Post([done = std::move(done)]() mutable { done(ClientError::kOk); });
  catch_ups_.WaitWhileNew(
      [this, address = origin.address, &route, secret = Secret(token), done = std::move(done)]() mutable {
        if (kernel_.IsNew() || secret.Reveal().empty()) return done(ClientError::kOk);
        PrepareLogin(address, route, secret.Reveal(), std::move(done));
      });
}

void Gatekeeper::PrepareLogin(const std::string& address, const Route& route, std::string_view token,
                              absl::AnyInvocable<void(ClientError)> done) {
  std::optional<BasicLogin> basic = ReadBasicLogin(token);
  // A call with a valid JWT lacks a right, which this member may not have applied yet.
  if (const std::string_view secret = basic.has_value() ? basic->password.Reveal() : WithoutBearer(token);
      HasFormOfJwt(secret)) {
    if (jwts_.Recognize(secret) != nullptr)
      return catch_ups_.Wait(0, [done = std::move(done)]() mutable { done(ClientError::kOk); });
    return PrepareJwt(CallerWith({.address = address}, route), Secret(secret), std::move(done));
  }
  if (!basic.has_value())
    return catch_ups_.Wait(IndexOfToken(token),
                           [done = std::move(done)]() mutable { done(ClientError::kOk); });
  const Caller caller = CallerWith({.address = address}, route);
  if (!HasFormOfFixedToken(basic->password.Reveal()))
    return PreparePassword(caller, *std::move(basic), std::move(done));
  // This member may not have applied the token yet.
  catch_ups_.Wait(0, [this, caller, basic = *std::move(basic), done = std::move(done)]() mutable {
    if (IsFixedToken(basic.password)) return done(ClientError::kOk);
    if (!Ignores(basic) && token_uses_.Knows(basic.password.Reveal())) {
      rights_.Refuse(caller, {ClientError::kAuthFailed}, token_uses_.RefusedLogin(basic.password.Reveal()));
      return done(ClientError::kAuthFailed);
    }
    PreparePassword(caller, std::move(basic), std::move(done));
  });
}

void Gatekeeper::PreparePassword(const Caller& caller, BasicLogin basic,
                                 absl::AnyInvocable<void(ClientError)> done) {
  if (Ignores(basic) || logins_.Recognize(caller.address(), basic.user, basic.password) != 0)
    return catch_ups_.Wait(0, [done = std::move(done)]() mutable { done(ClientError::kOk); });
  logins_.Authenticate({.caller = caller,
                        .user = std::move(basic.user),
                        .password = std::move(basic.password),
                        .is_cancelled = [] { return false; },
                        .done =
                            [&loop = kernel_.loop(), done = std::move(done)](
                                ClientError error, const Secret& /*token*/) mutable {
                              if (error == ClientError::kAuthNotEnabled) error = ClientError::kOk;
                              loop.Post([error, done = std::move(done)]() mutable { done(error); });
                            },
                        .wants_token = false,
                        .needs_quorum = !caller.route()->Has(kReadsWithoutQuorum)});
}

ClientError Gatekeeper::ApplyRule(const Origin& origin, const Caller& caller, bool is_final) {
  const Rule rule = caller.route()->rule;
  // Role `anonymous` got its rights while every caller had a certificate, so they need a login here.
  if ((origin.lacks_certificate || origin.certificate_use == Origin::CertificateUse::kNothing) &&
      rule != Rule::kOpen && (!rights_.table().enabled() || caller.user().empty())) {
    const ClientError error =
        rights_.table().enabled() ? ClientError::kUserEmpty : ClientError::kCertificateRequired;
    if (is_final) rights_.Refuse(caller, {error}, "a certificate or a login");
    return error;
  }
  if ((origin.needs_login || (plain_needs_login_ && origin.is_plain)) && rule != Rule::kOpen) {
    const storage::AuthTable& table = rights_.table();
    // The grant `everything` keeps existing callers working, and this port has had no such callers.
    if (!table.enabled() || (table.is_open() && caller.user().empty())) {
      const ClientError error = table.enabled() ? ClientError::kUserEmpty : ClientError::kAuthRequired;
      if (is_final) rights_.Refuse(caller, {error}, "a login");
      return error;
    }
  }
  if (rule == Rule::kOpen || rule == Rule::kByRequest) return ClientError::kOk;
  return is_final ? rights_.Check(caller, NeedOfRule(rule)) : rights_.Ask(caller, NeedOfRule(rule));
}

ClientError Gatekeeper::Recheck(const Origin& origin, const Caller& caller) {
  const ClientError error = rights_.CheckKept(caller);
  return error == ClientError::kOk ? ApplyRule(origin, caller, /*is_final=*/true) : error;
}

Refusal Gatekeeper::RefusalOf(const Caller& caller) const {
  return caller.call_rights() == nullptr ? Refusal() : caller.call_rights()->refusal;
}

void Gatekeeper::Renew(int64_t lease) {
  if (!renewed_.insert(lease).second) return;
  kernel_.LeaseKeepAlive(MemberKernel::own(), storage::LeaseId(lease), [](const LeaseTime&) {});
  StartRenewalRound();
}

// Each round invalidates the logins that connections keep. The hot path therefore needs no clock.
void Gatekeeper::StartRenewalRound() {
  if (round_timer_ != nullptr) return;
  round_timer_ = kernel_.loop().After(token_ttl_ / 3, [this] {
    renewed_.clear();
    ++renewal_rounds_;
    round_timer_.reset();
  });
}

}  // namespace cairn::server
