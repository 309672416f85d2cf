#include "server/core/kernel/rights.h"

#include <memory>

#include "storage/ports/need_text.h"

namespace cairn::server {
namespace {

// A connection can read for days. A call that reaches this limit ends when anybody loses a right.
constexpr size_t kMaxKeptReads = 10'000;

bool IsReadNeed(const storage::Need& need) {
  using enum storage::Need::Kind;
  return need.kind == kRead || need.kind == kReadPrefix ||
         (need.kind == kGrant &&
          (need.right == internal::SERVICE_READ || need.right == internal::CONFIG_READ ||
           need.right == internal::CONFIG_REVEAL));
}

std::shared_ptr<const storage::GrantSet> NoGrants() {
  static const auto none = std::make_shared<const storage::GrantSet>();
  return none;
}

}  // namespace

ClientError Rights::DecideWhileOn(const storage::Store& store, const storage::AuthTable& table,
                                  const Caller& caller, storage::NeedSource needs) {
  if (caller.login_kind() == LoginKind::kBadToken || HasEndedToken(table, caller))
    return ClientError::kInvalidAuthToken;
  const storage::Verdict verdict = storage::AuthorizeNeeds(table, store, ActorOf(caller), needs);
  if (verdict.by_anonymous && verdict.error == ClientError::kOk) callers_.AddAnonymous(caller, loop_.Now());
  return verdict.error;
}

bool Rights::HasEndedToken(const storage::AuthTable& table, const Caller& caller) const {
  if (const JwtLogin* jwt = caller.jwt()) {
    return (jwt->last_stream_unix_s != 0 && jwt->last_stream_unix_s < unix_s_ &&
            (!jwt->has_implied_limit || store_().level() >= storage::Level::kSafeChoices)) ||
           !table.HasBinding(jwt->issuer, jwt->issuer_version, jwt->binding);
  }
  if (caller.fixed_token().empty()) return false;
  const internal::TokenRecord* token = table.FindToken(caller.fixed_token());
  return token != nullptr && HasEnded(*token);
}

absl::Status Rights::CheckAndExplain(const Caller& caller, storage::NeedSource needs) {
  const ClientError error = Decide(caller, needs);
  if (error == ClientError::kOk) {
    NoteReads(caller, needs);
    return absl::OkStatus();
  }
  const RefusalText refusal = DescribeRefusal(caller.route(), Refuse(caller, error, needs));
  return {static_cast<absl::StatusCode>(refusal.code), refusal.text};
}

Visible Rights::VisibleTo(const Caller& caller, internal::Right right) {
  Visible visible = CurrentlyVisible(caller);
  if (CallRights* call = caller.call_rights()) call->lists.insert_or_assign(right, visible);
  if (audit_.Covers(AuditScope::kReads) && !caller.is_member()) {
    audit_.Record({.caller = caller,
                   .target = "list by " +
                             storage::DescribeNeed({.kind = storage::Need::Kind::kAnyGrant, .right = right}),
                   .is_routine = true});
  }
  TrackAnonymous(caller, &visible);
  return visible;
}

// The rule of the route has already noted a caller without a login.
void Rights::TrackAnonymous(const Caller& caller, Visible* visible) {
  const storage::AuthTable& auth = table();
  if (!auth.enabled() || caller.user().empty() || auth.FindRole(storage::kAnonymousRole) == nullptr) return;
  const storage::AuthTable::User* user = auth.FindUser(caller.user());
  if (user != nullptr && user->is_root()) return;
  visible->TrackAnonymous(user == nullptr ? NoGrants() : auth.OwnRights(*user).grants,
                          [this, caller, is_noted = false]() mutable {
                            if (!std::exchange(is_noted, true)) callers_.AddAnonymous(caller, loop_.Now());
                          });
}

Visible Rights::CurrentlyVisible(const Caller& caller) const {
  const storage::Store& store = store_();
  const storage::AuthTable& table = store.auth();
  const storage::Actor actor = ActorOf(caller);
  const ClientError error =
      storage::Authorize(table, store, actor, storage::Need{storage::Need::Kind::kEverything}).error;
  if (error == ClientError::kOk) return {};
  const bool has_lost_login =
      error == ClientError::kAuthOldRevision || error == ClientError::kInvalidAuthToken;
  return Visible(table.AllRights(has_lost_login ? nullptr : table.FindUser(actor.user)).grants);
}

ClientError Rights::CheckKept(const Caller& caller) {
  const CallRights* call = caller.call_rights();
  if (call == nullptr) return ClientError::kOk;
  if (call->reads.size() >= kMaxKeptReads) {
    const Refusal refusal{ClientError::kAuthOldRevision, "a new check of its rights"};
    Refuse(caller, refusal, refusal.missing_right);
    return refusal.error;
  }
  const auto reads = [call](storage::NeedVisitor visit) {
    for (const storage::OwnedNeed& need : call->reads) visit(need.view());
  };
  if (const ClientError error = Decide(caller, reads); error != ClientError::kOk)
    return Refuse(caller, error, reads).error;
  for (const auto& [right, shown] : call->lists) {
    if (CurrentlyVisible(caller).Includes(shown, right)) continue;
    const Refusal refusal{caller.user().empty() ? ClientError::kUserEmpty : ClientError::kPermissionDenied,
                          "the rights with which the list began"};
    Refuse(caller, refusal, refusal.missing_right);
    return refusal.error;
  }
  return ClientError::kOk;
}

Refusal Rights::Refuse(const Caller& caller, ClientError error, storage::NeedSource needs) {
  const storage::Store& store = store_();
  Refusal refusal{error};
  needs([&](const storage::Need& need) {
    if (refusal.missing_right.empty() &&
        storage::Authorize(store.auth(), store, ActorOf(caller), need).error != ClientError::kOk) {
      refusal.missing_right = storage::DescribeNeed(need);
    }
  });
  Refuse(caller, refusal, refusal.missing_right);
  return refusal;
}

void Rights::Refuse(const Caller& caller, const Refusal& refusal, std::string_view target) {
  ++refusals_;
  if (CallRights* call = caller.call_rights()) call->refusal = refusal;
  // That is how the console and the command learn that they need a login, and it would bury real refusals.
  if (refusal.error == ClientError::kUserEmpty && caller.route() != nullptr &&
      caller.route()->name.ends_with("/cairn.v1.Access/WhoAmI"))
    return;
  audit_.Record({.caller = caller, .target = target, .result = refusal.error, .is_refusal = true});
}

void Rights::NoteReads(const Caller& caller, storage::NeedSource needs) {
  CallRights* const call = caller.call_rights();
  const bool audits = audit_.Covers(AuditScope::kReads) && !caller.is_member();
  if (call == nullptr && !audits) return;
  // A call that waits checks the same right again and again, and the audit log gets one line for it.
  bool has_new_read = false;
  needs([&](const storage::Need& need) {
    // A ZooKeeper connection reads any number of paths. It keeps its grants through VisibleTo() instead.
    has_new_read |= need.kind == storage::Need::Kind::kGrant && need.right == internal::ZOOKEEPER_READ;
    if (!IsReadNeed(need)) return;
    has_new_read |=
        call == nullptr || call->reads.size() >= kMaxKeptReads || call->reads.emplace(need).second;
  });
  if (audits && has_new_read)
    audit_.Record({.caller = caller, .target = storage::DescribeNeeds(needs), .is_routine = true});
}

}  // namespace cairn::server
