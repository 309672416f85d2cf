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
      case Need::Kind::kWriteSessionKeys:
        return facts_.AllKeysOfSession(
            need.key, [this](std::string_view key) { return Covers(&MergedRights::write, key, {}); });
      case Need::Kind::kAnyKey:
        return Has([](const MergedRights& rights) { return !rights.read.empty() || !rights.write.empty(); });
      case Need::Kind::kGrant:
        return Has([&](const MergedRights& rights) {
          return rights.grants->Allows(need.right, need.key, need.range_end);
        });
      case Need::Kind::kLoginOrAnyGrant:
        if (!actor_.user.empty()) return true;
        [[fallthrough]];
      case Need::Kind::kAnyGrant:
        return Has([&](const MergedRights& rights) { return rights.grants->HasAny(need.right); });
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

  bool ByAnonymous(bool allowed) {
    verdict_.by_anonymous |= allowed;
    return allowed;
  }

  // etcd's choice of errors.
  ClientError RefusalOf(const Need& need) const {
    if (actor_.user.empty()) return ClientError::kUserEmpty;
    const bool asks_for_root = need.kind == Need::Kind::kRoot || need.kind == Need::Kind::kEverything ||
                               need.kind == Need::Kind::kUserOrRoot || need.kind == Need::Kind::kRoleOrRoot ||
                               need.right >= internal::CLUSTER_READ;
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
