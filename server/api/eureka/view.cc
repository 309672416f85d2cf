#include "server/api/eureka/view.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/names/names.h"

namespace cairn::server::eureka {
namespace {

// One change costs the rendering of one page. Larger pages compress better.
constexpr size_t kPageEntries = 64;
// Changes leave the delta in steps, so that a page is not rendered again for each of them.
constexpr int kExpirySteps = 36;

RegistryScope ScopeOf(std::string service = "") {
  return {std::string(kDefaultNamespace), std::move(service)};
}

void MoveToPageOf(const std::string& service, Application& application, Entry& entry) {
  if (entry.page != nullptr) {
    if (entry.page->service == service) return;
    std::erase(entry.page->entries, &entry);
    entry.page->is_changed = true;
  }
  const auto with_room = std::find_if(
      application.pages.rbegin(), application.pages.rend(),
      [&](const Page& page) { return page.entries.size() < kPageEntries && page.service == service; });
  entry.page = with_room == application.pages.rend() ? &application.pages.emplace_back() : &*with_room;
  entry.page->service = service;
  entry.page->entries.push_back(&entry);
}

void MarkChanged(Entry& entry, Action action, absl::Duration recent_until) {
  entry.action = action;
  entry.is_recent = true;
  entry.recent_until = recent_until;
  entry.page->is_changed = true;
  entry.page->DropParts();
}

void CountAgain(Page& page) {
  page.is_changed = false;
  page.counts = {};
  page.sizes = {};
  page.first_expiry = absl::InfiniteDuration();
  for (const Entry* entry : page.entries) {
    for (const ListKind kind : {ListKind::kFull, ListKind::kDelta})
      page.sizes[static_cast<size_t>(kind)] += entry->IsIn(kind) ? 1 : 0;
    if (entry->IsIn(ListKind::kFull)) ++page.counts[ShownStatus(entry->instance->shown)];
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

void View::Update(const v1::ListServicesResponse& services, absl::Duration now) {
  ++updates_;
  std::map<std::string, std::vector<std::string>> names;
  for (auto service = services.services().rbegin(); service != services.services().rend(); ++service)
    names[absl::AsciiStrToUpper(service->service())].push_back(service->service());
  for (const auto& listed : names) applications_.try_emplace(listed.first);
  const auto has_changed = [this](const std::string& service) {
    return registry_.ChangedAt(ScopeOf(service)) > revision_;
  };
  const absl::Duration recent_until = absl::Ceil(now + retention_, retention_ / kExpirySteps);
  for (auto& [name, application] : applications_) {
    std::vector<std::string>& current = names[name];
    if (current == application.services && std::ranges::none_of(current, has_changed)) continue;
    application.services = std::move(current);
    UpdateApplication(application, recent_until);
  }
  revision_ = registry_.ChangedAt(ScopeOf());
  Settle();
}

void View::UpdateApplication(Application& application, absl::Duration recent_until) {
  for (const std::string& service : application.services) {
    registry_.Visit(ScopeOf(service), [&](const v1::Instance& instance) {
      Entry& entry = application.entries[instance.id()];
      if (std::exchange(entry.seen_in, updates_) == updates_) return true;
      const bool is_listed = entry.instance != nullptr && entry.action != Action::kDeleted;
      if (is_listed && &entry.instance->whole() == &instance) return true;
      entry.instance = registry_.FindInstance(kDefaultNamespace, service, instance.id());
      if (entry.page != nullptr) entry.page->DropParts();
      MoveToPageOf(service, application, entry);
      MarkChanged(entry, is_listed ? Action::kModified : Action::kAdded, recent_until);
      return true;
    });
  }
  for (auto& [id, entry] : application.entries) {
    if (entry.seen_in != updates_ && entry.action != Action::kDeleted)
      MarkChanged(entry, Action::kDeleted, recent_until);
  }
}

bool View::Expire(absl::Duration now) {
  if (now < first_expiry_) return false;
  for (auto& [name, application] : applications_) {
    for (Page& page : application.pages) {
      if (page.first_expiry <= now) ExpirePage(application, page, now);
    }
  }
  Settle();
  return true;
}

void View::Settle() {
  first_expiry_ = absl::InfiniteDuration();
  for (auto& [name, application] : applications_) {
    application.pages.remove_if([](const Page& page) { return page.entries.empty(); });
    for (Page& page : application.pages) {
      if (page.is_changed) CountAgain(page);
      first_expiry_ = std::min(first_expiry_, page.first_expiry);
    }
  }
  std::erase_if(applications_, [](const auto& named) { return named.second.pages.empty(); });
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
