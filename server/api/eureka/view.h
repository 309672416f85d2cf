// The registry's namespace "default" as Eureka's applications, with each instance's recent change.
//
// The view shares its instances with the catalog. It groups them into pages, and a page keeps its rendered
// text in compressed form. A page has instances of one service only, so the list for any rights is a sequence
// of pages. The view learns of changes in Update(). It misses an instance that came and went between two
// updates, and the hash code then makes a client that saw the instance fetch the full list.
//
// Thread safety: the core loop's thread. Nothing survives a restart.
#ifndef CAIRN_SERVER_API_EUREKA_VIEW_H_
#define CAIRN_SERVER_API_EUREKA_VIEW_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "absl/container/node_hash_map.h"
#include "absl/time/time.h"
#include "server/api/eureka/gzip_parts.h"
#include "server/api/eureka/rendering.h"
#include "server/services/registry/catalog.h"
#include "server/services/registry/registry.h"

namespace cairn::server::eureka {

enum class ListKind : uint8_t { kFull, kDelta };

struct Page;

struct Entry {
  bool IsIn(ListKind kind) const { return kind == ListKind::kFull ? action != Action::kDeleted : is_recent; }
  InstanceStatus ListedStatus() const { return is_standby ? kStandbyStatus : ShownStatus(instance->shown); }

  CatalogInstancePtr instance;  // the last form of a removed instance
  Page* page = nullptr;
  size_t metadata_bytes = 0;
  absl::Duration recent_until;  // by the loop's clock
  uint64_t seen_in = 0;         // the number of an update
  uint64_t changed_in = 0;      // likewise
  Action action = Action::kAdded;
  bool is_recent = false;
  bool is_standby = false;  // It is healthy, and so is a better instance with the same service and VIPs.
};

struct Page {
  using VipPartKey = std::tuple<bool, std::string, Format>;  // The first field is true for a secure VIP.

  void DropParts() {
    parts = {};
    vip_parts.clear();
  }
  size_t Size(ListKind kind) const { return sizes[static_cast<size_t>(kind)]; }
  std::optional<GzipPart>& Part(ListKind kind, Format format) {
    return parts[static_cast<size_t>(kind)][static_cast<size_t>(format)];
  }

  std::string service;
  std::vector<Entry*> entries;
  size_t metadata_bytes = 0;  // of the entries
  bool is_changed = false;    // The fields below are out of date until the update ends.
  StatusCounts counts;        // without removed instances
  std::array<size_t, 2> sizes = {};
  absl::Duration first_expiry = absl::InfiniteDuration();
  std::array<std::array<std::optional<GzipPart>, 2>, 2> parts;
  std::map<VipPartKey, std::optional<GzipPart>> vip_parts;  // for VIPs that only some of the entries have
};

struct Application {
  // Their names differ only in case. Lower case comes first, and the first service with an id supplies it.
  std::vector<std::string> services;
  absl::node_hash_map<std::string, Entry> entries;  // by id
  std::list<Page> pages;
};

class View {
 public:
  using Applications = std::map<std::string, Application, std::less<>>;  // by name in upper case

  // The view is valid only for the registry's current catalog. A delta shows a change for `retention`.
  View(const Registry& registry, absl::Duration retention);

  bool IsOfCatalog() const { return rebuilds_ == registry_.rebuilds(); }
  bool IsCurrent() const;
  // True if removed instances take so much memory that a new view must replace this one. The hash code then
  // makes clients fetch the full list.
  bool HoldsTooMuch() const;
  // Reads the services that have changed. The registry's catalog must be complete.
  void Update(absl::Duration now);
  // Removes old changes from the delta. Returns false if there were none.
  bool Expire(absl::Duration now);

  Applications& applications() { return applications_; }
  storage::Revision revision() const { return revision_; }
  size_t instances() const;
  size_t part_bytes() const;

 private:
  void UpdateApplication(Application& application, absl::Duration recent_until);
  std::vector<std::string> ChangedServices() const;
  // Counts the application's changed pages again. Returns false if it has become empty.
  bool Settle(Application& application);

  const Registry& registry_;
  const absl::Duration retention_;
  const uint64_t rebuilds_;
  storage::Revision revision_;
  uint64_t updates_ = 0;
  absl::Duration first_expiry_ = absl::InfiniteDuration();  // No change leaves the delta before this time.
  Applications applications_;
  std::map<absl::Duration, size_t> removed_bytes_;  // by the time at which they leave the delta
};

}  // namespace cairn::server::eureka

#endif  // CAIRN_SERVER_API_EUREKA_VIEW_H_
