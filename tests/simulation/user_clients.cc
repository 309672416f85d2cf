#include "tests/simulation/user_clients.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/substitute.h"
#include "tests/unit/storage/tables/command_text.h"

namespace cairn::sim {
namespace {

constexpr size_t kLargestUserQuota = 1200;
constexpr size_t kMostUserLeases = 2;
constexpr int64_t kFirstUserLease = int64_t{1} << 50;

std::string PermissionOn(const std::string& user, const std::string& folder) {
  return absl::Substitute(
      "{role: '$0' permission {permType: READWRITE key: 'u/$0/$1/' range_end: 'u/$0/$1/~'}}", user, folder);
}

bool IsRefusalOfUser(ClientError error) {
  return storage::IsRefusal(error) || error == ClientError::kQuotaExceeded ||
         error == ClientError::kLeaseLimit;
}

}  // namespace

UserClients::UserClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
                         absl::Duration election_timeout)
    : ServiceClients(keys),
      scheduler_(scheduler),
      history_(keys),
      dice_(seed),
      calls_(scheduler, std::move(pick), [](Member& member) { return member.running() ? &member : nullptr; }),
      election_timeout_(election_timeout) {}

void UserClients::Violate(std::string what) {
  if (violation_.empty()) violation_ = std::move(what);
}

// --- Root ---

void UserClients::AsRoot(const std::string& command, std::function<void(ClientError)> then) {
  auto done = calls_.Once<ClientError>([then = std::move(then)](const absl::StatusOr<ClientError>& error) {
    then(error.value_or(ClientError::kTimeout));
  });
  calls_.At([this, command, done](Member& member) {
    member.node().Propose(member.login, storage::CommandFromText(command),
                          [this, &member, done](storage::Result&& result) {
                            if (result.error == ClientError::kOk)
                              answered_index_ = std::max(answered_index_, member.store().applied_index());
                            done(result.error);
                          });
  });
}

void UserClients::Start() {
  std::vector<std::string> changes = {"add_user {user: 'root'}", "grant_role {user: 'root' role: 'root'}",
                                      "set_enabled: true"};
  for (const User& user : users_) {
    changes.push_back(absl::Substitute("add_user {user: '$0'}", user.name));
    changes.push_back(absl::Substitute("add_role: '$0'", user.name));
    changes.push_back(absl::Substitute("grant_role {user: '$0' role: '$0'}", user.name));
    changes.push_back("grant_permission " + PermissionOn(user.name, "home"));
  }
  SetUp(std::move(changes));
}

// Repeats each change until it stands. A late repetition changes nothing.
void UserClients::SetUp(std::vector<std::string> changes) {
  if (finished_) return;
  if (changes.empty()) {
    for (User& user : users_) Change(user);
    return;
  }
  AsRoot(absl::StrCat("auth {", changes.front(), "}"), [this, changes](ClientError error) mutable {
    const bool stands =
        error == ClientError::kOk || error == ClientError::kUserExists || error == ClientError::kRoleExists;
    if (stands) changes.erase(changes.begin());
    scheduler_.After(absl::Milliseconds(stands ? 1 : 200), [this, changes] { SetUp(changes); });
  });
}

void UserClients::Change(User& user) {
  if (finished_) return;
  const uint64_t die = dice_.Below(100);
  const bool revokes = die < 45 && user.folder != 0 && dice_.Chance(0.5);
  std::string command;
  if (revokes) {
    command =
        absl::StrCat("auth {revoke_permission ", PermissionOn(user.name, absl::StrCat(user.folder)), "}");
  } else if (die < 45) {
    user.is_revoked = false;
    command =
        absl::StrCat("auth {grant_permission ", PermissionOn(user.name, absl::StrCat(++user.folder)), "}");
  } else if (die < 65) {
    command = absl::Substitute("auth {set_quota {kind: KEYS name: 'u/$0/' bytes: $1}}", user.name,
                               1 + dice_.Below(kLargestUserQuota));
  } else if (die < 75) {
    command = absl::Substitute("auth {set_limits {user: '$0' limits {leases: $1}}}", user.name,
                               1 + dice_.Below(kMostUserLeases));
  } else {
    command = absl::Substitute("delete_range {key: 'u/$0/' range_end: 'u/$0/~'}", user.name);
  }
  AsRoot(command, [this, &user, revokes](ClientError error) {
    user.is_revoked |= revokes && error == ClientError::kOk;
    if (!finished_) calls_.At([this, user = user](Member& member) { WriteAt(member, user); });
    scheduler_.After(dice_.Between(absl::Milliseconds(20), absl::Milliseconds(400)),
                     [this, &user] { Change(user); });
  });
}

// --- Users ---

void UserClients::WriteAt(Member& member, const User& user) {
  const std::string prefix = absl::StrCat("u/", user.name, "/");
  const std::string who = absl::StrCat("member ", member.id().value(), " lets ", user.name);
  const auto first = std::make_shared<storage::Revision>();
  const auto second = std::make_shared<storage::Revision>();
  const auto check_order = [this, who, first, second] {
    if (*second && *first > *second) Violate(who + " overtake its own write");
  };
  Put(member, user, absl::StrCat(prefix, user.folder, "/k"), dice_.Below(300),
      [this, who, first, check_order, is_revoked = user.is_revoked](const storage::Result& result) {
        if (result.error != ClientError::kOk) return;
        if (is_revoked) Violate(who + " write without a right");
        *first = result.revision;
        check_order();
      });
  Put(member, user, absl::StrCat(prefix, "home/", dice_.Below(4)), dice_.Below(100),
      [second, check_order](const storage::Result& result) {
        if (result.error == ClientError::kOk) *second = result.revision;
        check_order();
      });

  const auto is_own = [&prefix](const storage::QuotaUse& use) { return use.quota.name() == prefix; };
  if (std::ranges::any_of(member.store().Quotas(), is_own) && dice_.Chance(0.1)) {
    Put(member, user, prefix + "home/large", kLargestUserQuota, [this, who](const storage::Result& result) {
      if (result.error == ClientError::kOk) Violate(who + " exceed its quota with one write");
    });
  }

  const internal::UserLimits* limits = member.store().auth().LimitsOf(user.name);
  if (limits == nullptr) return;
  Account& account = AccountOf(member, user);
  account.limiter.SetLimits(*limits);
  internal::Command grant;
  grant.mutable_lease_grant()->set_id(kFirstUserLease + ++writes_);
  grant.mutable_lease_grant()->set_ttl_s(2);
  Propose(member, user, std::move(grant), [this, who, usage = account.usage](const storage::Result&) {
    if (usage->leases > kMostUserLeases) Violate(who + " exceed its limit of leases");
  });
}

void UserClients::Put(Member& member, const User& user, const std::string& key, size_t bytes,
                      Answered answered) {
  Write write;
  write.key = key;
  write.value = absl::StrCat("u", ++writes_, std::string(bytes, '.'));
  write.floor = history_.seen();
  internal::Command command;
  command.mutable_put()->set_key(key);
  command.mutable_put()->set_value(write.value);
  Propose(member, user, std::move(command), [this, write, answered](const storage::Result& result) mutable {
    write.revision = result.revision.value();
    write.outcome = result.error == ClientError::kOk                ? Outcome::kOk
                    : InfoOf(result.error).retry == Retry::kUnknown ? Outcome::kUnknown
                                                                    : Outcome::kRefused;
    history_.Add(write);
    answered(result);
  });
}

void UserClients::Propose(Member& member, const User& user, internal::Command command, Answered answered) {
  const std::shared_ptr<Usage> usage = AccountOf(member, user).usage;
  const Caller caller(std::make_shared<const Login>(Login{.user = user.name, .usage = usage}), nullptr);
  // A write that waits behind an older one shares the barrier of that one.
  const raft::LogIndex needed = usage->waiting_reads == 0 ? answered_index_ : raft::LogIndex();
  member.node().Propose(
      caller, std::move(command),
      [this, &member, life = member.lives(), needed, began = scheduler_.now(),
       answered = std::move(answered)](storage::Result&& result) {
        if (!member.running() || member.lives() != life || !accounts_.contains(member.id())) return;
        answered(result);
        if (!IsRefusalOfUser(result.error)) return;
        ++refusals_;
        // The member's clock may be 5% fast.
        const absl::Duration waited = std::max(scheduler_.now() - began, member.node().TimeWithoutLeader());
        const bool cannot_catch_up =
            waited >= election_timeout_ * 0.9 || member.node().role() == server::MemberRole::kLearner;
        if (member.store().applied_index() < needed && !cannot_catch_up) {
          Violate(absl::StrCat("member ", member.id().value(), " refuses a write after ",
                               absl::FormatDuration(waited),
                               ", before it has caught up: ", std::string(InfoOf(result.error).text)));
        }
      });
}

UserClients::Account& UserClients::AccountOf(Member& member, const User& user) {
  return accounts_[member.id()].try_emplace(user.name, member).first->second;
}

std::string UserClients::CheckEnd(const std::vector<Member*>& members, absl::Duration /*healed*/) {
  for (Member* member : members) {
    const std::string who = absl::StrCat("member ", member->id().value());
    for (const storage::QuotaUse& use : member->store().Quotas()) {
      if (use.proposed_bytes != 0) Violate(who + " still charges a quota for a write that has ended");
    }
    const auto leases = static_cast<size_t>(std::ranges::count_if(
        member->store().Leases(),
        [](const storage::LeaseInfo& lease) { return lease.id.value() > kFirstUserLease; }));
    for (const auto& [name, account] : accounts_[member->id()]) {
      if (account.usage->leases > leases)
        Violate(absl::StrCat(who, " counts a lease of ", name, " that has ended"));
      if (account.usage->waiting_reads != 0) Violate(absl::StrCat(who, " still holds a write of ", name));
    }
  }
  return violation_;
}

}  // namespace cairn::sim
