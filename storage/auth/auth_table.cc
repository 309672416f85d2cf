// Users and roles are rows, and not keys. Old password hashes therefore leave no history, and a login changes
// no revision. A row holds only a token's digest, so a token works on every member, and a backup holds no
// usable token.
#include "storage/auth/auth_table.h"

#include <algorithm>
#include <utility>

#include "common/absl_view.h"

namespace cairn::storage {
namespace {

bool ParseRow(std::string_view value, google::protobuf::MessageLite* record) {
  return record->ParseFromArray(value.data(), static_cast<int>(value.size()));
}

std::string_view DigestInRowKey(std::string_view key) {
  return key.substr((key.starts_with(kTokenPrefix) ? kTokenPrefix : kFixedTokenPrefix).size());
}

void AddPermissions(const internal::RoleRecord& role, MergedRights* rights) {
  for (const authpb::Permission& permission : role.permissions()) {
    const bool both = permission.permtype() == authpb::Permission::READWRITE;
    if (both || permission.permtype() == authpb::Permission::READ)
      rights->read.Add(permission.key(), permission.range_end());
    if (both || permission.permtype() == authpb::Permission::WRITE)
      rights->write.Add(permission.key(), permission.range_end());
  }
}

}  // namespace

MergedRights MergedRights::Of(const std::vector<const internal::RoleRecord*>& roles) {
  MergedRights rights;
  auto grants = std::make_shared<GrantSet>();
  for (const internal::RoleRecord* role : roles) {
    if (role == nullptr) continue;
    AddPermissions(*role, &rights);
    for (const internal::GrantRecord& grant : role->grants()) grants->Add(grant);
  }
  rights.read.Merge();
  rights.write.Merge();
  rights.grants = std::move(grants);
  return rights;
}

bool AuthTable::User::HasRole(std::string_view role) const {
  return std::binary_search(record_.roles().begin(), record_.roles().end(), role);
}

bool AuthTable::SetRow(std::string_view key, std::string_view value) {
  if (key == kAuthStateKey) {
    internal::AuthStateRecord state;
    if (!ParseRow(value, &state)) return false;
    enabled_ = state.enabled();
    revision_ = state.revision();
  } else if (key.starts_with(kUserPrefix)) {
    User user;
    if (!ParseRow(value, &user.record_)) return false;
    user.is_root_ = user.HasRole(kRootRole);
    last_found_ = nullptr;
    users_[std::string(key.substr(kUserPrefix.size()))] = std::move(user);
  } else if (key.starts_with(kRolePrefix)) {
    if (!ParseRow(value, &roles_[std::string(key.substr(kRolePrefix.size()))])) return false;
    OnRolesChanged();
  } else if (key.starts_with(kTokenPrefix) || key.starts_with(kFixedTokenPrefix)) {
    const std::string digest(DigestInRowKey(key));
    internal::TokenRecord& token = tokens_[digest];
    if (!ParseRow(value, &token)) return false;
    if (token.lease() != 0) digests_[token.lease()] = digest;
    if (token.fixed()) fixed_tokens_.emplace(token.user(), digest);
  } else if (key.starts_with(kQuotaPrefix)) {
    if (!ParseRow(value, &quotas_[std::string(key)])) return false;
    ++quotas_version_;
  } else if (key.starts_with(kIssuerPrefix)) {
    return ParseRow(value, &issuers_[std::string(key.substr(kIssuerPrefix.size()))]);
  } else {
    return false;
  }
  return true;
}

void AuthTable::EraseRow(std::string_view key) {
  if (key.starts_with(kUserPrefix)) {
    last_found_ = nullptr;
    users_.erase(ToAbsl(key.substr(kUserPrefix.size())));
  } else if (key.starts_with(kRolePrefix)) {
    roles_.erase(std::string(key.substr(kRolePrefix.size())));
    OnRolesChanged();
  } else if (key.starts_with(kQuotaPrefix)) {
    quotas_.erase(std::string(key));
    ++quotas_version_;
  } else if (key.starts_with(kIssuerPrefix)) {
    issuers_.erase(std::string(key.substr(kIssuerPrefix.size())));
  } else if (const auto token = tokens_.find(DigestInRowKey(key)); token != tokens_.end()) {
    if (token->second.fixed()) fixed_tokens_.erase({token->second.user(), token->first});
    digests_.erase(token->second.lease());
    tokens_.erase(token);
  }
}

void AuthTable::OnRolesChanged() {
  ++roles_version_;
  const internal::RoleRecord* anonymous = FindRole(kAnonymousRole);
  is_open_ = anonymous != nullptr && anonymous->everything();
}

const AuthTable::User* AuthTable::FindUser(std::string_view name) const {
  if (last_found_ == nullptr || last_found_->first != name) {
    const auto found = users_.find(ToAbsl(name));
    if (found == users_.end()) return nullptr;
    last_found_ = &*found;
  }
  return &last_found_->second;
}

const internal::RoleRecord* AuthTable::FindRole(std::string_view name) const {
  const auto found = roles_.find(name);
  return found == roles_.end() ? nullptr : &found->second;
}

const internal::TokenRecord* AuthTable::FindToken(std::string_view digest) const {
  const auto found = tokens_.find(digest);
  return found == tokens_.end() ? nullptr : &found->second;
}

const internal::IssuerRecord* AuthTable::FindIssuer(std::string_view name) const {
  const auto found = issuers_.find(name);
  return found == issuers_.end() ? nullptr : &found->second;
}

bool AuthTable::HasBinding(std::string_view issuer, uint64_t version, uint64_t binding) const {
  const internal::IssuerRecord* record = FindIssuer(issuer);
  return record != nullptr && record->version() == version &&
         std::ranges::binary_search(record->bindings(), binding, {}, &internal::IssuerBinding::id);
}

const std::string* AuthTable::DigestOfLease(int64_t lease) const {
  const auto found = digests_.find(lease);
  return found == digests_.end() ? nullptr : &found->second;
}

std::vector<std::string> AuthTable::UserNames() const {
  std::vector<std::string> names;
  names.reserve(users_.size());
  for (const auto& [name, user] : users_) names.push_back(name);
  std::ranges::sort(names);
  return names;
}

std::vector<std::string> AuthTable::FixedTokensOf(std::string_view user) const {
  std::vector<std::string> digests;
  for (auto at = fixed_tokens_.lower_bound({std::string(user), ""});
       at != fixed_tokens_.end() && at->first == user; ++at) {
    digests.push_back(at->second);
  }
  return digests;
}

const internal::UserLimits* AuthTable::LimitsOf(std::string_view user) const {
  const User* found = FindUser(user);
  return found != nullptr && found->record().has_limits() ? &found->record().limits() : nullptr;
}

const MergedRights& AuthTable::OwnRights(const User& user) const {
  return Merged(user, /*with_anonymous=*/false);
}

const MergedRights& AuthTable::AllRights(const User* user) const {
  return Merged(user == nullptr ? nobody_ : *user, /*with_anonymous=*/FindRole(kAnonymousRole) != nullptr);
}

const MergedRights& AuthTable::Merged(const User& user, bool with_anonymous) const {
  if (std::exchange(user.merged_at_, roles_version_) != roles_version_) {
    user.own_.reset();
    user.with_anonymous_.reset();
  }
  std::optional<MergedRights>& cached = with_anonymous ? user.with_anonymous_ : user.own_;
  if (cached.has_value()) return *cached;
  std::vector<const internal::RoleRecord*> roles;
  for (const std::string& role : user.record_.roles()) roles.push_back(FindRole(role));
  if (with_anonymous) roles.push_back(FindRole(kAnonymousRole));
  return cached.emplace(MergedRights::Of(roles));
}

}  // namespace cairn::storage
