#include "server/services/config/catalog.h"

#include <algorithm>
#include <deque>
#include <list>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/check.h"
#include "storage/tables/config/config_keys.h"

namespace cairn::server {

using storage::Revision;

namespace {

// A stop for chains that grew, from below, beyond what a publication allows.
constexpr size_t kMostReleases = 256;

template <typename Record>
Record Parse(std::string_view bytes) {
  Record record;
  CAIRN_CHECK(record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
      << "a stored record of a configuration does not parse";
  return record;
}

ConfigNamespace Unpacked(const ConfigCatalog::Tombstones::value_type& tombstone) {
  ConfigNamespace name_space;
  name_space.name = tombstone.first;
  name_space.has_head = true;
  name_space.head = Parse<internal::ConfigHead>(tombstone.second.head);
  name_space.mod_revision = tombstone.second.mod_revision;
  return name_space;
}

}  // namespace

FetcherSum ConfigNamespace::Fetchers() const {
  FetcherSum sum;
  for (const auto& [member, said] : totals) {
    if (said.rollout() == head.rollout().id()) sum.Add(said);
  }
  return sum;
}

storage::RolloutSum ConfigNamespace::RolloutTotals() const {
  storage::RolloutSum sum;
  for (const auto& [member, said] : totals) {
    if (said.rollout() == head.rollout().id()) sum.Add(said);
  }
  return sum;
}

const internal::ConfigRolloutProgress& ConfigNamespace::RolloutProgress() const {
  const auto leaders = totals.find(0);
  return leaders == totals.end() ? internal::ConfigRolloutProgress::default_instance()
                                 : leaders->second.progress();
}

void ConfigNamespace::TakePlan(const cairn::v1::RolloutPlan& plan) {
  // It was checked before it was proposed; a plan that a newer member took and this one does not selects
  // nobody.
  selection =
      std::make_shared<const RolloutSelection>(RolloutSelection::Of(plan).value_or(RolloutSelection()));
  guard = plan.guard();
  bake_s = plan.bake_s();
  deadline_s = plan.deadline_s();
  repair = plan.repair();
  requires_restart = plan.requires_restart();
  judges_crashes = guard.lost_limit_is_implied();
  judges_health = guard.service().empty() || guard.unhealthy_limit_is_implied();
}

bool ConfigNamespace::Selects(const std::string& followed, const ConfigIdentity& client) const {
  if (selection == nullptr) return false;
  const internal::ConfigRolloutRecord& rollout = head.rollout();
  const uint32_t share = selection->ShareOf(rollout.step(), client);
  if (share == 0 || share == RolloutSelection::kAll) return share > 0;
  const bool is_drawn = RolloutSelection::DrawOf(rollout.id(), client) < share;
  if (!guard.names_canaries()) return is_drawn;
  const uint64_t group = ConfigGroupHash(followed);
  if (canary_names.contains(CanaryName(group, client.id))) return true;
  // Without a service, the leader cannot count Spring's own clients, whose id is their address.
  return is_drawn &&
         (UsesHash(group) || (guard.service().empty() && !client.has_run_id && client.address.has_value() &&
                              client.id == client.address->to_string()));
}

// --- Chains ---

std::string ConfigChain::Version() const {
  std::string version;
  for (const ReleaseName& release : releases) {
    absl::StrAppend(&version, version.empty() ? "" : ",", release.name_space, "@", release.number);
  }
  return version;
}

std::optional<std::vector<ReleaseName>> ConfigChain::ParseVersion(std::string_view version) {
  std::vector<ReleaseName> releases;
  const absl::string_view text(version.data(), version.size());
  for (const absl::string_view one : absl::StrSplit(text, ',')) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(one, absl::MaxSplits('@', 1));
    ReleaseName& release = releases.emplace_back();
    release.name_space = parts.first;
    if (parts.first.empty() || !absl::SimpleAtoi(parts.second, &release.number)) return std::nullopt;
    if (releases.size() > kMostReleases) return std::nullopt;
    // No chain has a namespace twice. What a stranger makes up would be read and put together.
    const bool again = std::any_of(releases.begin(), releases.end() - 1, [&](const ReleaseName& before) {
      return before.name_space == release.name_space;
    });
    if (again) return std::nullopt;
  }
  return releases;
}

ConfigChain ConfigCatalog::ChainFor(const std::string& name, const ConfigIdentity& client) const {
  ConfigChain chain;
  chain.releases = Resolve(name, [&](const ConfigNamespace& name_space) {
    const internal::ConfigHead& head = name_space.head;
    chain.changed =
        std::max({chain.changed, Revision(head.changed_revision()), name_space.canaries_revision});
    if (!name_space.rolling_out()) return head.current();
    const bool is_selected = name_space.Selects(name, client);
    (is_selected ? chain.given : chain.not_given)
        .push_back({head.rollout().id(), {name_space.name, head.rollout().target()}});
    if (name_space.name == name) chain.selected_here = is_selected;
    return is_selected ? head.rollout().target() : head.current();
  });
  return chain;
}

std::vector<ReleaseName> ConfigCatalog::Resolve(const std::string& name,
                                                absl::FunctionRef<uint64_t(const ConfigNamespace&)> choose,
                                                const PlannedRelease* planned) const {
  std::vector<ReleaseName> releases;
  std::list<ConfigNamespace> deleted;
  std::set<std::string_view> seen;
  std::deque<ReleaseName> next = {{name, 0}};  // with the release that is pinned, or 0
  const auto follow = [&next](const auto& parents) {
    for (const cairn::v1::ConfigParent& parent : parents)
      next.push_back({parent.namespace_(), parent.release()});
  };
  while (!next.empty() && releases.size() < kMostReleases) {
    const ReleaseName here = std::move(next.front());
    next.pop_front();
    if (planned != nullptr && here.number == 0 && here.name_space == planned->name_space) {
      if (!seen.insert(planned->name_space).second) continue;
      releases.push_back({here.name_space, PlannedRelease::kNumber});
      follow(planned->parents);
      continue;
    }
    const ConfigNamespace* name_space = FindHead(here.name_space);
    if (name_space == nullptr) {
      const auto tombstone = tombstones_.find(here.name_space);
      if (tombstone != tombstones_.end()) name_space = &deleted.emplace_back(Unpacked(*tombstone));
    }
    if (name_space != nullptr && !seen.insert(name_space->name).second) continue;
    const uint64_t number = name_space == nullptr ? 0 : here.number != 0 ? here.number : choose(*name_space);
    if (number != 0 || releases.empty()) releases.push_back({here.name_space, number});
    if (number == 0) continue;
    if (number == name_space->head.current()) {
      follow(name_space->head.parents());
    } else if (const Releases::RecordPtr record = releases_.Record(releases.back())) {
      follow(record->parents());
    }
  }
  return releases;
}

std::set<std::string> ConfigCatalog::AncestryOf(const std::string& name) const {
  std::set<std::string> names;
  std::set<std::pair<std::string, uint64_t>> seen;
  std::deque<std::pair<std::string, uint64_t>> next = {{name, 0}};  // with the release that is pinned, or 0
  const auto follow = [&next](const auto& parents) {
    for (const cairn::v1::ConfigParent& parent : parents) {
      next.emplace_back(parent.namespace_(), parent.release());
    }
  };
  while (!next.empty() && names.size() < kMostReleases) {
    const auto [here, pinned] = std::move(next.front());
    next.pop_front();
    if (!seen.emplace(here, pinned).second) continue;
    names.insert(here);
    if (pinned != 0) {
      const Releases::RecordPtr record = releases_.Record({here, pinned});
      if (record != nullptr) follow(record->parents());
    } else if (const ConfigNamespace* name_space = Find(here); name_space != nullptr) {
      follow(name_space->head.parents());
      follow(name_space->head.target_parents());
    }
  }
  return names;
}

std::map<std::pair<std::string, uint64_t>, Releases::RecordPtr> ConfigCatalog::PinnedReleases() const {
  std::vector<ReleaseName> next;
  const auto follow_pins = [&next](const auto& parents) {
    for (const cairn::v1::ConfigParent& parent : parents) {
      if (parent.release() != 0) next.push_back({parent.namespace_(), parent.release()});
    }
  };
  for (const auto& [name, name_space] : namespaces_) {
    follow_pins(name_space.head.parents());
    follow_pins(name_space.head.target_parents());
  }
  std::map<std::pair<std::string, uint64_t>, Releases::RecordPtr> pinned;
  while (!next.empty()) {
    const ReleaseName pin = std::move(next.back());
    next.pop_back();
    const Releases::RecordPtr record = releases_.Record(pin);
    if (record != nullptr && pinned.try_emplace({pin.name_space, pin.number}, record).second)
      follow_pins(record->parents());
  }
  return pinned;
}

// --- Records ---

void ConfigCatalog::BeginAt(Revision revision) {
  namespaces_.clear();
  tombstones_.clear();
  children_.clear();
  changed_.clear();
  indexes_ = {};
  BeginEpoch();
  leftovers_.clear();
  protections_.clear();
  protections_revision_ = Revision();
  emergencies_.Clear();
  commits_.Clear();
  revision_ = revision;
}

const ConfigNamespace* ConfigCatalog::FindHead(std::string_view name) const {
  const auto found = namespaces_.find(name);
  return found == namespaces_.end() || !found->second.has_head ? nullptr : &found->second;
}

const ConfigNamespace* ConfigCatalog::Find(std::string_view name) const {
  const ConfigNamespace* found = FindHead(name);
  return found == nullptr || !found->exists() ? nullptr : found;
}

const ConfigNamespace* ConfigCatalog::FindRollout(std::string_view name, int64_t id) const {
  const ConfigNamespace* found = FindHead(name);
  return found != nullptr && found->rolling_out() && found->head.rollout().id() == id ? found : nullptr;
}

internal::ConfigHead ConfigCatalog::HeadOf(std::string_view name) const {
  const ConfigNamespace* found = FindHead(name);
  if (found != nullptr) return found->head;
  const auto tombstone = tombstones_.find(name);
  return tombstone == tombstones_.end() ? internal::ConfigHead()
                                        : Parse<internal::ConfigHead>(tombstone->second.head);
}

std::vector<std::string> ConfigCatalog::ChildrenOf(const std::string& name) const {
  const auto found = children_.find(name);
  if (found == children_.end()) return {};
  const std::set<std::string> children(found->second.begin(), found->second.end());
  return {children.begin(), children.end()};
}

bool ConfigCatalog::IsUnknown(std::string_view name) const {
  const ConfigNamespace* found = FindHead(name);
  return found == nullptr ? !tombstones_.contains(name)
                          : found->head.newest() == (found->rolling_out() ? 1 : 0);
}

bool ConfigCatalog::IsDeleted(std::string_view name) const {
  const ConfigNamespace* found = FindHead(name);
  return found == nullptr ? tombstones_.contains(name) : storage::IsTombstone(found->head);
}

std::set<std::string> ConfigCatalog::TakeChanged() { return std::exchange(changed_, {}); }

void ConfigCatalog::Index(const ConfigNamespace& name_space, bool add) {
  if (!name_space.exists()) return;
  const internal::ConfigHead& head = name_space.head;
  const auto note = [add](auto& index, const auto& entry) {
    if (add) {
      index.insert(entry);
    } else {
      index.erase(entry);
    }
  };
  const std::string_view name = name_space.name;
  add ? ++indexes_.count : --indexes_.count;
  if (name_space.rolling_out()) note(indexes_.rolling_out, name);
  if (head.rollout().state() == cairn::v1::ROLLOUT_STATE_ABORTED) note(indexes_.aborted, name);
  if (head.current() != 0 || name_space.rolling_out())
    note(indexes_.newest, std::pair(-head.changed_revision(), name));
}

void ConfigCatalog::NoteParents(const ConfigNamespace& name_space, bool add) {
  for (const auto* parents : {&name_space.head.parents(), &name_space.head.target_parents()}) {
    for (const cairn::v1::ConfigParent& parent : *parents) {
      std::multiset<std::string>& children = children_[parent.namespace_()];
      if (add) {
        children.insert(name_space.name);
      } else {
        children.erase(children.find(name_space.name));
        if (children.empty()) children_.erase(parent.namespace_());
      }
    }
  }
}

void ConfigCatalog::NoteInheritance(const ConfigNamespace& name_space, const internal::ConfigHead& next) {
  constexpr size_t kMostNewChildren = 1'000;
  const auto parents_of = [](const internal::ConfigHead& head) {
    std::set<std::pair<std::string_view, uint64_t>> all;
    for (const auto* parents : {&head.parents(), &head.target_parents()}) {
      for (const cairn::v1::ConfigParent& parent : *parents)
        all.emplace(parent.namespace_(), parent.release());
    }
    return all;
  };
  if (parents_of(name_space.head) == parents_of(next)) return;
  // Nothing can inherit from a namespace that has no release.
  if (name_space.head.oldest() != 0 || inheritance_.new_children.size() >= kMostNewChildren)
    return BeginEpoch();
  inheritance_.new_children.push_back(name_space.name);
}

void ConfigCatalog::PutHead(ConfigNamespace* name_space, std::string_view value, Revision revision) {
  internal::ConfigHead head = Parse<internal::ConfigHead>(value);
  NoteInheritance(*name_space, head);
  NoteParents(*name_space, /*add=*/false);
  const bool same_rollout = name_space->head.rollout().id() == head.rollout().id();
  name_space->has_head = true;
  name_space->mod_revision = revision;
  name_space->head = std::move(head);
  NoteParents(*name_space, /*add=*/true);
  if (!name_space->rolling_out()) {
    name_space->selection = nullptr;
    return;
  }
  if (same_rollout && name_space->selection != nullptr) return;
  cairn::v1::RolloutPlan plan;
  plan.ParseFromString(name_space->head.rollout().plan());
  name_space->TakePlan(plan);
}

bool ConfigCatalog::ApplyOutsideNamespaces(const storage::ConfigKey& key, const std::string_view* value,
                                           Revision revision) {
  switch (key.kind) {
    case storage::ConfigKind::kLeftover:
      leftovers_.erase(std::string(key.name_space));
      if (value != nullptr) leftovers_.emplace(key.name_space);
      return true;
    case storage::ConfigKind::kProtection:
      BeginEpoch();
      protections_.erase(std::string(key.name_space));
      if (value != nullptr) protections_.emplace(key.name_space, Parse<v1::ConfigProtection>(*value));
      return true;
    case storage::ConfigKind::kProtectionsRevision:
      protections_revision_ = value == nullptr ? Revision() : revision;
      return true;
    case storage::ConfigKind::kCommits:
      commits_ = Parse<internal::ConfigCommits>(value == nullptr ? "" : *value);
      return true;
    case storage::ConfigKind::kFolderRights:
      folder_rights_.erase(std::string(key.name_space));
      if (value != nullptr) folder_rights_.emplace(key.name_space, Parse<v1::FolderRights>(*value));
      return true;
    case storage::ConfigKind::kEmergencies:
      emergencies_ = Parse<internal::ConfigEmergencies>(value == nullptr ? "" : *value);
      return true;
    default:
      return false;
  }
}

void ConfigCatalog::Apply(std::string_view key, const std::string_view* value, Revision revision) {
  storage::ConfigKey parsed;
  if (!storage::ParseConfigKey(key, &parsed) || ApplyOutsideNamespaces(parsed, value, revision)) return;
  auto found = namespaces_.find(parsed.name_space);
  if (found == namespaces_.end()) {
    const auto tombstone = tombstones_.find(parsed.name_space);
    if (tombstone == tombstones_.end() && value == nullptr) return;
    found = namespaces_.emplace(parsed.name_space, ConfigNamespace()).first;
    found->second.name = found->first;
    if (tombstone != tombstones_.end()) {
      found->second = Unpacked(*tombstone);
      tombstones_.erase(tombstone);
    }
  }
  ConfigNamespace& name_space = found->second;
  Index(name_space, /*add=*/false);
  switch (parsed.kind) {
    case storage::ConfigKind::kHead:
      changed_.insert(name_space.name);
      if (value != nullptr) {
        PutHead(&name_space, *value, revision);
      } else {
        NoteInheritance(name_space, {});
        NoteParents(name_space, /*add=*/false);
        name_space.has_head = false;
        name_space.head.Clear();
        name_space.selection = nullptr;
      }
      break;
    case storage::ConfigKind::kDraft:
      if (value != nullptr) {
        name_space.drafts[std::string(parsed.draft)] = {Parse<internal::ConfigDraftRecord>(*value), revision};
      } else if (const auto draft = name_space.drafts.find(parsed.draft); draft != name_space.drafts.end()) {
        name_space.drafts.erase(draft);
      }
      break;
    case storage::ConfigKind::kTotals:
      if (value != nullptr) {
        name_space.totals[parsed.member] = Parse<internal::ConfigTotals>(*value);
      } else {
        name_space.totals.erase(parsed.member);
      }
      break;
    case storage::ConfigKind::kCanaries: {
      const internal::ConfigCanaries& canaries = name_space.canaries =
          Parse<internal::ConfigCanaries>(value == nullptr ? "" : *value);
      name_space.canaries_revision = value == nullptr ? Revision() : revision;
      name_space.canary_names = {canaries.names().begin(), canaries.names().end()};
      name_space.hashed_groups = {canaries.hashed_groups().begin(), canaries.hashed_groups().end()};
      changed_.insert(name_space.name);
      break;
    }
    default:
      break;
  }
  Index(name_space, /*add=*/true);
  if (name_space.exists() || !name_space.drafts.empty() || !name_space.totals.empty() ||
      name_space.canaries.serial() != 0)
    return;
  if (name_space.has_head)
    tombstones_[name_space.name] = {name_space.head.SerializeAsString(), name_space.mod_revision};
  namespaces_.erase(found);
}

}  // namespace cairn::server
