#include "storage/auth/authorize.h"

namespace cairn::storage {
namespace {

class Decision {
 public:
  Decision(const AuthTable& table, const LeaseKeys& leases, const Actor& actor, const AuthTable::User* user)
      : table_(table), leases_(leases), actor_(actor), user_(user) {}

  void Require(const Need& need) {
    if (verdict_.error == ClientError::kOk && !Allows(need)) verdict_.error = RefusalOf(need);
  }

  const Verdict& verdict() const { return verdict_; }

 private:
  bool Allows(const Need& need) {
    if (user_ != nullptr && user_->is_root()) return need.kind != Need::Kind::kMember;
    switch (need.kind) {
      case Need::Kind::kRead:
        return Covers(&KeyRights::read, need.key, need.range_end);
      case Need::Kind::kWrite:
        return Covers(&KeyRights::write, need.key, need.range_end);
      case Need::Kind::kReadLeaseKeys:
        return CoversLease(&KeyRights::read, need.lease);
      case Need::Kind::kWriteLeaseKeys:
        return CoversLease(&KeyRights::write, need.lease);
      case Need::Kind::kLogin:
        return !actor_.user.empty() || ByAnonymous(table_.is_open());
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

  bool Covers(KeyRanges KeyRights::* kind, std::string_view key, std::string_view range_end) {
    if (user_ != nullptr && (table_.OwnRights(*user_).*kind).Covers(key, range_end)) return true;
    return ByAnonymous(table_.is_open() || (table_.AllRights(user_).*kind).Covers(key, range_end));
  }

  bool CoversLease(KeyRanges KeyRights::* kind, int64_t lease) {
    // A lease can hold a million keys, so the common cases must not look at each of them.
    if (user_ == nullptr && table_.is_open()) return ByAnonymous(true);
    if (user_ != nullptr && (table_.OwnRights(*user_).*kind).Covers(kNoRangeEnd, kNoRangeEnd)) return true;
    return leases_.AllKeysOfLease(lease, [&](std::string_view key) { return Covers(kind, key, {}); });
  }

  bool ByAnonymous(bool allowed) {
    verdict_.by_anonymous |= allowed;
    return allowed;
  }

  // etcd's choice of errors.
  ClientError RefusalOf(const Need& need) const {
    if (actor_.user.empty()) return ClientError::kUserEmpty;
    const bool asks_for_root = need.kind == Need::Kind::kRoot || need.kind == Need::Kind::kEverything ||
                               need.kind == Need::Kind::kUserOrRoot || need.kind == Need::Kind::kRoleOrRoot;
    return asks_for_root && user_ == nullptr ? ClientError::kUserNotFound : ClientError::kPermissionDenied;
  }

  const AuthTable& table_;
  const LeaseKeys& leases_;
  const Actor& actor_;
  const AuthTable::User* const user_;
  Verdict verdict_;
};

}  // namespace

Verdict AuthorizeNeeds(const AuthTable& table, const LeaseKeys& leases, const Actor& actor,
                       absl::FunctionRef<void(NeedVisitor)> needs) {
  if (!table.enabled() || actor.member) return {};
  const AuthTable::User* user = actor.user.empty() ? nullptr : table.FindUser(actor.user);
  if (actor.credentials != 0 && (user == nullptr || user->record().credentials() != actor.credentials)) {
    return {ClientError::kAuthOldRevision};
  }
  Decision decision(table, leases, actor, user);
  needs([&decision](const Need& need) { decision.Require(need); });
  return decision.verdict();
}

bool IsRefusal(ClientError error) {
  return error == ClientError::kUserEmpty || error == ClientError::kPermissionDenied ||
         error == ClientError::kUserNotFound || error == ClientError::kAuthOldRevision;
}

}  // namespace cairn::storage
