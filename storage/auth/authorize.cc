// The check before the log keeps strangers from filling it. The check at apply is needed because rights can
// change in between. A command without an actor counts as a caller without a login, so a put costs nothing
// more while authentication is off.
#include "storage/auth/authorize.h"

namespace cairn::storage {
namespace {

class Decision {
 public:
  Decision(const AuthTable& table, const StoreFacts& facts, const Actor& actor, const AuthTable::User* user)
      : table_(table), facts_(facts), actor_(actor), user_(user) {}

  void Require(const Need& need) {
    if (verdict_.error == ClientError::kOk && !Allows(need)) verdict_.error = RefusalOf(need);
  }

  const Verdict& verdict() const { return verdict_; }

 private:
  bool Allows(const Need& need) {
    if (user_ != nullptr && user_->is_root()) return need.kind != Need::Kind::kMember;
    switch (need.kind) {
      case Need::Kind::kRead:
        return Covers(&MergedRights::read, need.key, need.range_end);
      case Need::Kind::kWrite:
        return Covers(&MergedRights::write, need.key, need.range_end);
      case Need::Kind::kReadPrefix:
        return Has([&](const MergedRights& rights) { return rights.read.CoversPrefix(need.key); });
      case Need::Kind::kWritePrefix:
        return Has([&](const MergedRights& rights) { return rights.write.CoversPrefix(need.key); });
      case Need::Kind::kReadLeaseKeys:
        return CoversLease(&MergedRights::read, need.lease);
      case Need::Kind::kWriteLeaseKeys:
        return CoversLease(&MergedRights::write, need.lease);
      case Need::Kind::kEndSession:
      case Need::Kind::kLockWithSession:
      case Need::Kind::kRenewSession:
        return AllowsSession(need.kind, need.key);
      case Need::Kind::kAnyKey:
        return Has([](const MergedRights& rights) { return !rights.read.empty() || !rights.write.empty(); });
      case Need::Kind::kContinuousBackup:
        if (!facts_.knows_secrets()) return ByAnonymous(table_.is_open());
        [[fallthrough]];
      case Need::Kind::kGrant:
        return Has([&](const MergedRights& rights) {
          return rights.grants->Allows(need.right, need.key, need.range_end);
        });
      case Need::Kind::kLoginOrAnyGrant:
        if (!actor_.user.empty()) return true;
        [[fallthrough]];
      case Need::Kind::kAnyGrant:
        return Has([&](const MergedRights& rights) { return rights.grants->HasAny(need.right); });
      case Need::Kind::kAnyGrantOrDraft:
        return Has([&](const MergedRights& rights) {
          return rights.grants->HasAny(need.right) || rights.grants->HasAny(internal::CONFIG_DRAFT);
        });
      case Need::Kind::kLogin:
        return !actor_.user.empty() || ByAnonymous(table_.is_open());
      case Need::Kind::kEverythingBeforeGrants:
        if (facts_.knows_grants()) return true;
        [[fallthrough]];
      case Need::Kind::kEverything:
        return ByAnonymous(table_.is_open());
      case Need::Kind::kUserOrRoot:
        return !actor_.user.empty() && actor_.user == need.key;
      case Need::Kind::kRoleOrRoot:
        return user_ != nullptr && user_->HasRole(need.key);
      case Need::Kind::kRoot:
      case Need::Kind::kMember:
        break;
    }
    return false;
  }

  template <typename Test>
  bool Has(Test test) {
    if (user_ != nullptr && test(table_.OwnRights(*user_))) return true;
    return ByAnonymous(table_.is_open() || test(table_.AllRights(user_)));
  }

  bool Covers(KeyRanges MergedRights::* kind, std::string_view key, std::string_view range_end) {
    return Has([&](const MergedRights& rights) { return (rights.*kind).Covers(key, range_end); });
  }

  bool CoversLease(KeyRanges MergedRights::* kind, int64_t lease) {
    // A lease can hold a million keys, so the common cases must not look at each of them.
    if (user_ == nullptr && table_.is_open()) return ByAnonymous(true);
    if (user_ != nullptr && (table_.OwnRights(*user_).*kind).Covers(kNoRangeEnd, kNoRangeEnd)) return true;
    return facts_.AllKeysOfLease(lease, [&](std::string_view key) { return Covers(kind, key, {}); });
  }

  bool AllowsSession(Need::Kind use, std::string_view session) {
    // Only sessions from feature level kOwners on have a creator, so older logs keep their effect.
    const std::string_view creator = facts_.CreatorOfSession(session);
    if (creator.empty() ? use != Need::Kind::kEndSession : creator == actor_.user) return true;
    bool holds_keys = false;
    const bool writes_keys = facts_.AllKeysOfSession(session, [&](std::string_view key) {
      holds_keys = true;
      return Covers(&MergedRights::write, key, {});
    });
    if (holds_keys || creator.empty() || use == Need::Kind::kRenewSession) return writes_keys;
    // A session that waits for a lock holds no key yet. It may wait for any key that its creator may write.
    const AuthTable::User* owner = table_.FindUser(creator);
    if (owner == nullptr) return true;
    return Has([&](const MergedRights& rights) {
      return owner->is_root() ? rights.write.CoversPrefix("")
                              : rights.write.Includes(table_.OwnRights(*owner).write);
    });
  }

  bool ByAnonymous(bool allowed) {
    verdict_.by_anonymous |= allowed;
    return allowed;
  }

  // etcd's choice of errors.
  ClientError RefusalOf(const Need& need) const {
    if (actor_.user.empty()) return ClientError::kUserEmpty;
    const bool asks_for_root =
        need.kind == Need::Kind::kRoot || need.kind == Need::Kind::kEverything ||
        need.kind == Need::Kind::kUserOrRoot || need.kind == Need::Kind::kRoleOrRoot ||
        (need.right >= internal::CLUSTER_READ && need.right <= internal::CLUSTER_BACKUP);
    return asks_for_root && user_ == nullptr ? ClientError::kUserNotFound : ClientError::kPermissionDenied;
  }

  const AuthTable& table_;
  const StoreFacts& facts_;
  const Actor& actor_;
  const AuthTable::User* const user_;
  Verdict verdict_;
};

}  // namespace

Verdict AuthorizeNeeds(const AuthTable& table, const StoreFacts& facts, const Actor& actor,
                       NeedSource needs) {
  if (!table.enabled() || actor.member) return {};
  const AuthTable::User* user = actor.user.empty() ? nullptr : table.FindUser(actor.user);
  if (actor.credentials != 0 && (user == nullptr || user->record().credentials() != actor.credentials)) {
    return {ClientError::kAuthOldRevision};
  }
  if (!actor.fixed_token.empty() && table.FindToken(actor.fixed_token) == nullptr)
    return {ClientError::kInvalidAuthToken};
  Decision decision(table, facts, actor, user);
  needs([&decision](const Need& need) { decision.Require(need); });
  return decision.verdict();
}

bool IsRefusal(ClientError error) {
  return error == ClientError::kUserEmpty || error == ClientError::kPermissionDenied ||
         error == ClientError::kUserNotFound || error == ClientError::kAuthOldRevision ||
         error == ClientError::kInvalidAuthToken;
}

}  // namespace cairn::storage
