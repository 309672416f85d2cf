#include "server/api/eureka/view.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/absl_view.h"
#include "common/instance/calls.h"
#include "common/names/names.h"

namespace cairn::server::eureka {
namespace {

// One change costs the rendering of one page. Larger pages compress better.
constexpr size_t kPageEntries = 64;
// A page is rendered in one step of the loop, and JSON can write six bytes for one byte of metadata.
constexpr size_t kPageMetadataBytes = 128 << 10;
// Changes leave the delta in steps, so that a page is not rendered again for each of them.
constexpr int kExpirySteps = 36;
constexpr size_t kMaxRemovedBytes = 64 << 20;
constexpr size_t kMemoryOfEntry = 1 << 10;  // beside two copies of the instance

RegistryScope ScopeOf(std::string service = "") {
  return {.name_space = std::string(kDefaultNamespace), .service = std::move(service), .as_shown = true};
}

size_t MetadataBytesOf(const v1::Instance& instance) {
  size_t bytes = 0;
  for (const auto& [key, value] : instance.metadata()) bytes += key.size() + value.size();
  return bytes;
}

// Keeps the entry in its page if it still fits there.
void MoveToPageOf(const std::string& service, Application& application, Entry& entry) {
  if (entry.page != nullptr) entry.page->metadata_bytes -= entry.metadata_bytes;
  entry.metadata_bytes = MetadataBytesOf(entry.instance->shown);
  const auto fits = [&](const Page& page) {
    return (page.metadata_bytes == 0 || page.metadata_bytes + entry.metadata_bytes <= kPageMetadataBytes) &&
           page.service == service;
  };
  if (entry.page == nullptr || !fits(*entry.page)) {
    if (entry.page != nullptr) {
      std::erase(entry.page->entries, &entry);
      entry.page->is_changed = true;
    }
    const auto with_room =
        std::find_if(application.pages.rbegin(), application.pages.rend(),
                     [&](const Page& page) { return page.entries.size() < kPageEntries && fits(page); });
    entry.page = with_room == application.pages.rend() ? &application.pages.emplace_back() : &*with_room;
    entry.page->service = service;
    entry.page->entries.push_back(&entry);
  }
  entry.page->metadata_bytes += entry.metadata_bytes;
}

void MarkChanged(Entry& entry, Action action, absl::Duration recent_until) {
  entry.action = action;
  entry.is_recent = true;
  entry.recent_until = recent_until;
  entry.page->is_changed = true;
  entry.page->DropParts();
}

// A caller finds instances by a VIP, and sees only the services that it may read. An instance therefore
// stands by only for those that every such caller also gets.
void MarkStandbys(Application& application, absl::Duration recent_until) {
  using Group = std::tuple<std::string_view, std::string, std::string>;
  std::map<Group, meaning::BestRank> groups;
  std::vector<std::pair<Entry*, const meaning::BestRank*>> listed;
  for (auto& [id, entry] : application.entries) {
    if (entry.action == Action::kDeleted) continue;
    const v1::Instance& shown = entry.instance->shown;
    const auto vips = [&shown](const char* key) {
      return absl::AsciiStrToLower(ToAbsl(StoredText(shown, key, shown.service())));
    };
    meaning::BestRank& best = groups[Group(shown.service(), vips(kVipKey), vips(kSecureVipKey))];
    if (ShownStatus(shown) == InstanceStatus::kUp) best.Add(meaning::Rank::Of(shown), shown.held());
    listed.emplace_back(&entry, &best);
  }
  for (const auto& [entry, best] : listed) {
    const v1::Instance& shown = entry->instance->shown;
    const bool is_standby =
        ShownStatus(shown) == InstanceStatus::kUp && best->IsStandby(meaning::Rank::Of(shown), shown.held());
    if (std::exchange(entry->is_standby, is_standby) == is_standby) continue;
    // An instance that this update has added stays ADDED.
    MarkChanged(*entry, entry->changed_in == entry->seen_in ? entry->action : Action::kModified,
                recent_until);
  }
}

void CountAgain(Page& page) {
  page.is_changed = false;
  page.counts = {};
  page.sizes = {};
  page.first_expiry = absl::InfiniteDuration();
  for (const Entry* entry : page.entries) {
    for (const ListKind kind : {ListKind::kFull, ListKind::kDelta})
      page.sizes[static_cast<size_t>(kind)] += entry->IsIn(kind) ? 1 : 0;
    if (entry->IsIn(ListKind::kFull)) ++page.counts[entry->ListedStatus()];
    if (entry->is_recent) page.first_expiry = std::min(page.first_expiry, entry->recent_until);
  }
}

void ExpirePage(Application& application, Page& page, absl::Duration now) {
  page.is_changed = true;
  page.parts[static_cast<size_t>(ListKind::kDelta)] = {};
  for (Entry* entry : std::exchange(page.entries, {})) {
    if (entry->recent_until <= now) entry->is_recent = false;
    if (entry->is_recent || entry->action != Action::kDeleted) {
      page.entries.push_back(entry);
    } else {
      page.metadata_bytes -= entry->metadata_bytes;
      application.entries.erase(application.entries.find(entry->instance->shown.id()));
    }
  }
}

}  // namespace

View::View(const Registry& registry, absl::Duration retention)
    : registry_(registry), retention_(retention), rebuilds_(registry.rebuilds()) {}

bool View::IsCurrent() const {
  return registry_.ready() && IsOfCatalog() && revision_ == registry_.ChangedAt(ScopeOf());
}

bool View::HoldsTooMuch() const {
  size_t bytes = 0;
  for (const auto& [until, part] : removed_bytes_) bytes += part;
  return bytes > kMaxRemovedBytes;
}

std::vector<std::string> View::ChangedServices() const {
  if (auto changed = registry_.ServicesChangedAfter(kDefaultNamespace, revision_)) return *std::move(changed);
  std::vector<std::string> all;
  registry_.Visit(ScopeOf(), [&all](const v1::Instance& instance) {
    if (all.empty() || all.back() != instance.service()) all.push_back(instance.service());
    return true;
  });
  for (const auto& [name, application] : applications_)
    all.insert(all.end(), application.services.begin(), application.services.end());
  return all;
}

void View::Update(absl::Duration now) {
  ++updates_;
  removed_bytes_.erase(removed_bytes_.begin(), removed_bytes_.upper_bound(now));
  std::set<std::string> changed;  // applications
  for (const std::string& service : ChangedServices()) {
    std::vector<std::string>& services =
        applications_[*changed.insert(absl::AsciiStrToUpper(service)).first].services;
    std::erase(services, service);
    registry_.Visit(ScopeOf(service), [&](const v1::Instance& /*first*/) {
      services.insert(std::ranges::lower_bound(services, service, std::greater()), service);
      return false;
    });
  }
  const absl::Duration recent_until = absl::Ceil(now + retention_, retention_ / kExpirySteps);
  for (const std::string& name : changed) {
    const auto named = applications_.find(name);
    UpdateApplication(named->second, recent_until);
    if (!Settle(named->second)) applications_.erase(named);
  }
  revision_ = registry_.ChangedAt(ScopeOf());
}

void View::UpdateApplication(Application& application, absl::Duration recent_until) {
  bool may_have_standbys = false;
  for (const std::string& service : application.services) {
    registry_.Visit(ScopeOf(service), [&](const v1::Instance& instance) {
      Entry& entry = application.entries[instance.id()];
      if (std::exchange(entry.seen_in, updates_) == updates_) return true;
      const bool is_listed = entry.instance != nullptr && entry.action != Action::kDeleted;
      if (!is_listed || &entry.instance->shown != &instance) {
        entry.instance = registry_.FindInstance(kDefaultNamespace, service, instance.id());
        entry.changed_in = updates_;
        if (entry.page != nullptr) entry.page->DropParts();
        MoveToPageOf(service, application, entry);
        MarkChanged(entry, is_listed ? Action::kModified : Action::kAdded, recent_until);
      }
      may_have_standbys = may_have_standbys || entry.is_standby ||
                          meaning::Rank::Of(entry.instance->shown) != meaning::Rank();
      return true;
    });
  }
  for (auto& [id, entry] : application.entries) {
    if (entry.seen_in == updates_ || entry.action == Action::kDeleted) continue;
    MarkChanged(entry, Action::kDeleted, recent_until);
    removed_bytes_[recent_until] += kMemoryOfEntry + 2 * entry.instance->encoded.size();
  }
  if (may_have_standbys) MarkStandbys(application, recent_until);
}

bool View::Expire(absl::Duration now) {
  if (now < first_expiry_) return false;
  first_expiry_ = absl::InfiniteDuration();
  for (auto named = applications_.begin(); named != applications_.end();) {
    for (Page& page : named->second.pages) {
      if (page.first_expiry <= now) ExpirePage(named->second, page, now);
    }
    named = Settle(named->second) ? std::next(named) : applications_.erase(named);
  }
  return true;
}

bool View::Settle(Application& application) {
  application.pages.remove_if([](const Page& page) { return page.entries.empty(); });
  for (Page& page : application.pages) {
    if (page.is_changed) CountAgain(page);
    first_expiry_ = std::min(first_expiry_, page.first_expiry);
  }
  return !application.pages.empty();
}

size_t View::instances() const {
  size_t count = 0;
  for (const auto& [name, application] : applications_) count += application.entries.size();
  return count;
}

size_t View::part_bytes() const {
  size_t bytes = 0;
  for (const auto& [name, application] : applications_) {
    for (const Page& page : application.pages) {
      for (const auto& [key, part] : page.vip_parts) bytes += part.has_value() ? part->blocks.size() : 0;
      for (const auto& of_kind : page.parts) {
        for (const std::optional<GzipPart>& part : of_kind)
          bytes += part.has_value() ? part->blocks.size() : 0;
      }
    }
  }
  return bytes;
}

}  // namespace cairn::server::eureka
