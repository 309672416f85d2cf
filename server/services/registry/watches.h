// All watches of the registry on this member.
//
// Watches of the same service and selector form a group. What a change makes of a group's view is encoded
// once and shared by all of them. A group remembers its last responses; a watch is a place among them and
// costs no queue: one whose sink takes no more stays where it is, and goes on later from there, or, when its
// place is forgotten, with the difference between its revision and now, or with the full state.
//
// A watch that resumes from an unknown revision gets a full state with `reset`.
//
// Promises: after a full state, every later state of each selected instance, or a later one, in order of
// revisions; a header's revision only when everything up to it has been sent.
//
// Thread safety: as TableWatches.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_WATCHES_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_WATCHES_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "server/core/kernel/table_watches.h"
#include "server/services/registry/catalog.h"
#include "server/services/registry/encoding.h"
#include "server/services/registry/registry.h"
#include "server/services/registry/selector.h"

namespace cairn::server {

struct RegistryWatchStats : TableWatchStats {
  size_t groups = 0;
};

class RegistryWatches final : public TableWatches {
 public:
  // All are borrowed.
  RegistryWatches(Ports ports, Catalog& catalog, const Answerer& answerer);
  ~RegistryWatches() override;

  // The request has been checked. RESOURCE_EXHAUSTED.
  absl::StatusOr<std::unique_ptr<TableWatch>> Add(const cairn::v1::WatchRequest& request,
                                                  const Caller& caller, std::string peer_address,
                                                  TableWatchSink* sink);

  // --- From whoever keeps the catalog ---
  // The catalog has moved on, from `before`. What changed on the way, service by service; may be nothing.
  using Changes = std::map<ServiceName, std::vector<InstanceChanged>>;
  void OnChanged(storage::Revision before, const Changes& changes);
  // The catalog is about to be emptied and read anew: nothing is sent until OnRebuilt, which finds out what
  // changed.
  void OnRebuilding();
  void OnRebuilt();

  // Visits the watches of a service, until `visit` returns false. An empty name stands for all.
  void Visit(const std::string& name_space, const std::string& service,
             absl::FunctionRef<bool(const cairn::v1::Subscriber&)> visit) const;
  // Appends those of a service (both names empty: of all), at most `limit` in all.
  void List(const std::string& name_space, const std::string& service, uint32_t limit,
            cairn::v1::SubscribersResponse* response) const;

  bool Has(const ServiceName& name) const { return groups_.contains(name); }
  RegistryWatchStats stats() const;

 private:
  struct Selection;
  struct Subscriber;
  using SavedInstances = absl::btree_map<std::string, CatalogInstancePtr>;

  bool Place(Watcher& watcher) override;
  void OnLate(Watcher& watcher) override { watcher.after_is_void = true; }
  bool Deliver(Watcher& watcher) override;
  void OnRemoved(Watcher& watcher, bool client_left) override;
  void OnProgressTurn() override;

  void ScheduleChanges(const std::shared_ptr<Selection>& group);
  // False: the group sees nothing of it.
  bool Append(Selection& group, storage::Revision before, const std::vector<InstanceChanged>& changes);
  bool IsDegraded(const ServiceName& name) const;
  // Starts the difference since the watcher's revision if that is known, and otherwise a full state.
  void CatchUp(Subscriber& watcher);
  void StartFullState(Subscriber& watcher, bool reset);
  const WireParts& DifferenceSince(Selection& group, storage::Revision since);
  cairn::v1::RegistryHeader Header() { return answerer_.Header(catalog_.revision(), TellAgeMs()); }

  Catalog& catalog_;
  const Answerer& answerer_;
  std::map<ServiceName, std::map<std::string, std::shared_ptr<Selection>>> groups_;  // by key of the selector
  std::map<ServiceName, SavedInstances> saved_;  // while the catalog is read anew: what watches have seen
  storage::Revision saved_at_;
  RegistryWatchStats counted_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_WATCHES_H_
