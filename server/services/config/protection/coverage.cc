#include "server/services/config/protection/coverage.h"

#include <algorithm>
#include <set>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/formats/spring_profiles.h"
#include "common/message_text.h"
#include "server/services/config/names.h"

namespace cairn::server {
namespace {

// The parts that a scope leaves out are empty.
struct ScopeParts {
  explicit ScopeParts(const std::string& scope) {
    std::vector<std::string> parts = absl::StrSplit(scope, '/');
    parts.resize(3);
    std::tie(tenant, environment, application) = std::tie(parts[0], parts[1], parts[2]);
  }

  bool is_for_all_profiles() const { return environment == formats::kDefaultProfile; }
  bool is_for_all_applications() const { return application == formats::kSharedApplication; }
  bool is_shared() const { return is_for_all_profiles() || is_for_all_applications(); }
  // True if Spring merges this namespace into a configuration of `scope`, which has the same tenant.
  bool IsSourceOf(const ScopeParts& scope) const {
    return (is_for_all_profiles() || environment == scope.environment) &&
           (is_for_all_applications() || scope.application.empty() || application == scope.application);
  }

  std::string tenant, environment, application;
};

// Visits the entries whose keys begin with `tenant` and a slash.
template <typename Map, typename Visit>
void VisitTenant(const Map& map, const std::string& tenant, Visit visit) {
  const std::string prefix = tenant + "/";
  for (auto at = map.lower_bound(prefix); at != map.end() && at->first.starts_with(prefix); ++at)
    visit(at->first, at->second);
}

void AddCover(Cover cover, std::vector<Cover>* covers) {
  if (std::ranges::count(*covers, cover.protection, &Cover::protection) == 0)
    covers->push_back(std::move(cover));
}

}  // namespace

absl::Status CheckProtectionScope(const std::string& scope) {
  std::string name = scope;
  while (std::ranges::count(name, '/') < 2) name += "/x";
  if (CheckConfigNamespace(name).ok()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(QuotedInMessage(scope),
                   " is no scope: write TENANT, TENANT/ENVIRONMENT or TENANT/ENVIRONMENT/APPLICATION"));
}

bool IsInProtectionScope(std::string_view scope, std::string_view name) {
  return name.starts_with(scope) && (name.size() == scope.size() || name[scope.size()] == '/');
}

bool IsUnreadAndNew(const ConfigCatalog& catalog, const std::string& name) {
  const auto has_release = [&catalog](const std::string& of) {
    const ConfigNamespace* found = catalog.Find(of);
    return found != nullptr && found->head.current() != 0;
  };
  if (has_release(name) || !catalog.ChildrenOf(name).empty()) return false;
  const ScopeParts own(name);
  // A Spring application can run on its defaults alone. This namespace would then override them.
  if (!own.is_shared())
    return !has_release(absl::StrCat(own.tenant, "/", formats::kDefaultProfile, "/", own.application));
  bool has_reader = false;
  VisitTenant(catalog.namespaces(), own.tenant, [&](const std::string& other, const ConfigNamespace& found) {
    ScopeParts reader(other);
    // An application can run in any environment on its defaults.
    if (reader.is_for_all_profiles()) reader.environment = own.environment;
    has_reader = has_reader || (found.head.current() != 0 && own.IsSourceOf(reader));
  });
  return !has_reader;
}

bool HasSharedSpringSource(const ConfigCatalog& catalog, const std::string& name) {
  const ScopeParts own(name);
  const auto has_release = [&](const std::string& environment) {
    const ConfigNamespace* found =
        catalog.Find(absl::StrCat(own.tenant, "/", environment, "/", formats::kSharedApplication));
    return found != nullptr && found->head.current() != 0;
  };
  return has_release(own.environment) || has_release(formats::kDefaultProfile);
}

std::vector<Cover> Coverage::ProtectionsOf(const std::string& name) {
  if (catalog_.protections().empty()) return {};
  UpdateIndex();
  std::vector<Cover> covers = CoversByName(name);
  if (const auto found = inherited_.find(name); found != inherited_.end()) {
    for (const auto& [scope, child] : found->second)
      AddCover({&catalog_.protections().at(scope), Cover::Path::kChild, child}, &covers);
  }
  return covers;
}

std::vector<Cover> Coverage::CoversByName(const std::string& name) const {
  const auto& protections = catalog_.protections();
  std::vector<Cover> covers;
  for (const size_t end : {name.size(), name.rfind('/'), name.find('/')}) {
    if (const auto found = protections.find(std::string_view(name).substr(0, end));
        found != protections.end())
      AddCover({&found->second}, &covers);
  }
  const ScopeParts own(name);
  if (!own.is_shared()) return covers;
  VisitTenant(protections, own.tenant, [&](const std::string& scope, const v1::ConfigProtection& protection) {
    if (own.IsSourceOf(ScopeParts(scope))) AddCover({&protection, Cover::Path::kSpring}, &covers);
  });
  return covers;
}

// A pinned release can follow a parent that its namespace has since dropped. Only its record knows that
// parent.
std::set<std::string> Coverage::FollowedAncestors(std::vector<v1::ConfigParent> parents) const {
  const auto follow = [&parents](const auto& more) {
    parents.insert(parents.end(), more.begin(), more.end());
  };
  std::set<std::pair<std::string, uint64_t>> seen;
  std::set<std::string> followed;
  while (!parents.empty()) {
    const ReleaseName parent{parents.back().namespace_(), parents.back().release()};
    parents.pop_back();
    if (!seen.emplace(parent.name_space, parent.number).second) continue;
    if (parent.number != 0) {
      if (const Releases::RecordPtr pinned = releases_.Record(parent)) follow(pinned->parents());
      continue;
    }
    followed.insert(parent.name_space);
    if (const ConfigNamespace* found = catalog_.Find(parent.name_space)) {
      follow(found->head.parents());
      follow(found->head.target_parents());
    }
  }
  return followed;
}

void Coverage::UpdateIndex() {
  const ConfigCatalog::Inheritance& now = catalog_.inheritance();
  if (std::exchange(indexed_epoch_, now.epoch) != now.epoch) {
    inherited_.clear();
    for (const auto& [name, child] : catalog_.namespaces()) IndexParentsOf(child);
    indexed_children_ = now.new_children.size();
  }
  for (; indexed_children_ < now.new_children.size(); ++indexed_children_)
    IndexParentsOf(catalog_.namespaces().at(now.new_children[indexed_children_]));
}

void Coverage::IndexParentsOf(const ConfigNamespace& child) {
  const internal::ConfigHead& head = child.head;
  if (head.parents().empty() && head.target_parents().empty()) return;
  const std::vector<Cover> covers = CoversByName(child.name);
  if (covers.empty()) return;
  std::vector<v1::ConfigParent> parents(head.parents().begin(), head.parents().end());
  parents.insert(parents.end(), head.target_parents().begin(), head.target_parents().end());
  for (const std::string& ancestor : FollowedAncestors(std::move(parents))) {
    for (const Cover& cover : covers) {
      std::string& first = inherited_[ancestor][cover.protection->scope()];
      if (first.empty() || child.name < first) first = child.name;
    }
  }
}

std::vector<const ConfigNamespace*> Coverage::NewlyFollowed(
    const std::vector<v1::ConfigParent>& before, const std::vector<v1::ConfigParent>& after) const {
  const std::set<std::string> followed_already = FollowedAncestors(before);
  std::vector<const ConfigNamespace*> followed;
  for (const std::string& name : FollowedAncestors(after)) {
    const ConfigNamespace* found = catalog_.Find(name);
    if (found != nullptr && !followed_already.contains(name)) followed.push_back(found);
  }
  return followed;
}

bool Coverage::HasChangedSince(const ConfigNamespace& name_space, int64_t revision) const {
  const Releases::RecordPtr current = releases_.Record({name_space.name, name_space.head.current()});
  return name_space.head.rollout().mod_revision() > revision ||
         (current != nullptr && current->revision() > revision);
}

bool Coverage::WasInherited(const ReleaseName& release, const v1::ConfigProtection& protection,
                            int64_t revision) const {
  bool is_in_rollouts = false;
  const auto release_then = [&](const ConfigNamespace& name_space) -> uint64_t {
    const internal::ConfigHead& head = name_space.head;
    uint64_t number = is_in_rollouts && name_space.rolling_out() ? head.rollout().target() : head.current();
    while (storage::Keeps(head, number)) {
      const Releases::RecordPtr record = releases_.Record({name_space.name, number});
      if (record == nullptr) break;
      if (record->revision() < revision) return number;
      number = record->base();
    }
    return 0;
  };
  const auto has_inherited = [&](const auto& entry) {
    const auto& [child, name_space] = entry;
    return (!name_space.head.parents().empty() || !name_space.head.target_parents().empty()) &&
           std::ranges::count(CoversByName(child), &protection, &Cover::protection) > 0 &&
           std::ranges::count(catalog_.Resolve(child, release_then), release) > 0;
  };
  if (std::ranges::any_of(catalog_.namespaces(), has_inherited)) return true;
  is_in_rollouts = true;
  return std::ranges::any_of(catalog_.namespaces(), has_inherited);
}

}  // namespace cairn::server
