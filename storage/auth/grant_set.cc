#include "storage/auth/grant_set.h"

#include <algorithm>
#include <atomic>

#include "common/absl_view.h"
#include "common/zookeeper/paths.h"

namespace cairn::storage {
namespace {

constexpr size_t kMaxGrantNameBytes = 1024;

// Returns the read right that has the same kind of subject, or RIGHT_UNSPECIFIED for an unknown right.
internal::Right KindOf(internal::Right right) {
  switch (right) {
    case internal::SERVICE_READ:
    case internal::SERVICE_WRITE:
      return internal::SERVICE_READ;
    case internal::CONFIG_READ:
    case internal::CONFIG_DRAFT:
    case internal::CONFIG_PUBLISH:
    case internal::CONFIG_ROLLOUT:
    case internal::CONFIG_APPROVE:
    case internal::CONFIG_REVEAL:
      return internal::CONFIG_READ;
    case internal::CLUSTER_READ:
    case internal::CLUSTER_OPERATE:
    case internal::CLUSTER_BACKUP:
      return internal::CLUSTER_READ;
    case internal::ZOOKEEPER_READ:
    case internal::ZOOKEEPER_WRITE:
      return internal::ZOOKEEPER_READ;
    default:
      return internal::RIGHT_UNSPECIFIED;
  }
}

// Returns one bit for each right that a grant gives. A service that inherits a secret needs `config reveal`
// on the parent, and should not get the parent's history with it.
uint32_t RightsGivenBy(internal::Right right) {
  return right == internal::CONFIG_REVEAL ? 1U << right : 1U << right | 1U << KindOf(right);
}

// A prefix grant covers each subject that begins with the grant's own subject. The separators keep
// `acme/prod` from covering `acme/production`.
std::string SubjectOf(internal::Right right, std::string_view name_space, std::string_view name) {
  const internal::Right kind = KindOf(right);
  std::string subject(1, static_cast<char>(kind));
  if (name_space.empty() || (kind == internal::ZOOKEEPER_READ && name_space == "/")) return subject;
  subject.append(name_space).push_back(kind == internal::SERVICE_READ ? '\0' : '/');
  return subject.append(name);
}

bool IsGrantName(const std::string& name) {
  return name.size() <= kMaxGrantNameBytes && name.find('\0') == std::string::npos;
}

bool IsConfigScope(const std::string& path, bool prefix) {
  if (path.empty()) return prefix;
  if (path.front() == '/' || path.back() == '/' || path.find("//") != std::string::npos) return false;
  const auto slashes = std::ranges::count(path, '/');
  return prefix ? slashes <= 2 : slashes == 2;
}

}  // namespace

bool IsValidGrant(const internal::GrantRecord& grant) {
  if (KindOf(grant.right()) == internal::RIGHT_UNSPECIFIED) return false;
  if (!IsGrantName(grant.namespace_()) || !IsGrantName(grant.name())) return false;
  const bool has_namespace = !grant.namespace_().empty();
  const bool has_name = !grant.name().empty();
  switch (KindOf(grant.right())) {
    case internal::SERVICE_READ:
      return grant.prefix() ? has_namespace || !has_name : has_namespace && has_name;
    case internal::CONFIG_READ:
      return !has_name && IsConfigScope(grant.namespace_(), grant.prefix());
    case internal::ZOOKEEPER_READ:
      return !has_name && grant.prefix() && zookeeper::IsValidPath(grant.namespace_());
    default:
      return !has_namespace && !has_name && !grant.prefix();
  }
}

GrantSet::GrantSet() {
  static std::atomic<uint64_t> last_id = 0;
  id_ = ++last_id;
}

void GrantSet::Add(const internal::GrantRecord& grant) {
  const uint32_t rights = RightsGivenBy(grant.right());
  const std::string subject = SubjectOf(grant.right(), grant.namespace_(), grant.name());
  all_rights_ |= rights;
  (grant.prefix() ? prefixes_ : exact_)[subject] |= rights;
  if (grant.prefix()) prefix_sizes_.insert(subject.size());
}

bool GrantSet::Allows(internal::Right right, std::string_view name_space, std::string_view name) const {
  return HasAny(right) && (RightsOn(SubjectOf(right, name_space, name)) >> right & 1) != 0;
}

bool GrantSet::HasAnyBelow(internal::Right right, std::string_view path) const {
  const std::string above = SubjectOf(right, path, {});
  return std::ranges::any_of(prefixes_, [&](const auto& one) {
    return (one.second >> right & 1) != 0 && one.first.starts_with(above);
  });
}

bool GrantSet::Includes(const GrantSet& other, internal::Right right) const {
  const uint32_t bit = 1U << right;
  return std::ranges::all_of(
             other.exact_, [&](const auto& one) { return (one.second & bit & ~RightsOn(one.first)) == 0; }) &&
         std::ranges::all_of(other.prefixes_, [&](const auto& one) {
           return (one.second & bit & ~RightsByPrefix(one.first)) == 0;
         });
}

uint32_t GrantSet::RightsByPrefix(std::string_view subject) const {
  uint32_t rights = 0;
  for (const size_t size : prefix_sizes_) {
    if (size > subject.size()) break;
    if (const auto found = prefixes_.find(ToAbsl(subject.substr(0, size))); found != prefixes_.end())
      rights |= found->second;
  }
  return rights;
}

uint32_t GrantSet::RightsOn(const std::string& subject) const {
  const auto found = exact_.find(subject);
  return RightsByPrefix(subject) | (found == exact_.end() ? 0 : found->second);
}

}  // namespace cairn::storage
