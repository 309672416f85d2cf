// Chooses instances for callers that keep no list of their own (Registry.Pick), with the pickers that the C++
// client has too (common/balance/picker.h).
//
// A picker knows whose turn it is, so one is kept for each question that was asked lately (service, selector,
// policy, zone of the caller), and brought up to date when the service has changed. How much they take
// together is limited (registry_limits::kPickersBytes): the one not asked for longest goes, and its turns
// begin anywhere when it is asked for again. Ring hash and Maglev choose by the key alone, alike on every
// member that has the same list.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_PICKS_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_PICKS_H_

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "common/balance/picker.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/catalog.h"
#include "storage/ports/types.h"

namespace cairn::server {

class InstancePicks {
 public:
  // `seed`: another one on each member and after each start, or all begin with the same instances.
  explicit InstancePicks(uint64_t seed) : random_(seed) {}

  struct Picked {
    CatalogInstancePtr instance;  // nullptr: none can be used, or only ones that are to be avoided
    size_t selected = 0;          // how many instances the selector selects, usable or not
  };
  // A request that CheckPick has passed, for this service.
  Picked Pick(const CatalogService& service, const cairn::v1::PickRequest& request);

  // Call it after each removal of an instance. Otherwise a picker that nobody asks again would keep that
  // instance in memory, beyond what kPickersBytes counts. The pickers of an empty service end.
  void OnRemoved(const CatalogService& service, const CatalogInstance& removed);

  // Forgets all: the catalog is another one, whose revisions say nothing of what was seen before.
  void Clear();

  size_t kept() const { return kept_.size(); }
  size_t kept_bytes() const { return kept_bytes_; }

 private:
  struct Kept {
    std::string question;
    std::unique_ptr<balance::Picker> picker;
    uint32_t ring_points = 0;  // that the picker was made with
    storage::Revision changed_at;
    std::vector<CatalogInstancePtr> instances;  // by index of the picker's list, ordered by id
    bool has_released = false;                  // OnRemoved() has emptied `instances`.
    size_t bytes = 0;
  };

  Kept& KeptFor(const CatalogService& service, const cairn::v1::PickRequest& request);
  void Update(const CatalogService& service, const cairn::v1::PickRequest& request, Kept* kept);
  void DropBeyondLimit();
  void Drop(std::list<Kept>::iterator kept);

  balance::Random random_;
  std::list<Kept> kept_;  // the one asked for last first
  absl::flat_hash_map<std::string, std::list<Kept>::iterator> by_question_;
  // The same in order, so that the questions of one service are neighbours. The keys point into `kept_`.
  absl::btree_map<std::string_view, std::list<Kept>::iterator> questions_;
  size_t kept_bytes_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_PICKS_H_
