// All watches of the registry on this member.
//
// Watches of the same service and selector form a group. What a change makes of a group's view is encoded
// once and shared by all of them. A group remembers its last responses; a watch is a place among them and
// costs no queue: one whose sink takes no more stays where it is, and goes on later from there, or, when its
// place is forgotten, with the difference between its revision and now, or with the full state.
//
//   waiting ──▶ full state (in parts) ──▶ live ◀──▶ behind (its sink takes no more)
//      └──────── goes on after a revision ──▲
//
// A watch waits while the catalog is being read, and where it goes on from a revision that this member has
// not reached yet: with a quorum's word that there is none such, or after a while, it gets a full state with
// `reset`.
//
// Promises: after a full state, every later state of each selected instance, or a later one, in order of
// revisions; a header's revision only when everything up to it has been sent.
//
// Thread safety: none; the core loop's thread. Sinks may end watches, also their own, from within OnResponse.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_WATCHES_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_WATCHES_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/core/kernel/progress_turns.h"
#include "server/loop/ports.h"
#include "server/services/registry/catalog.h"
#include "server/services/registry/encoding.h"
#include "server/services/registry/registry.h"
#include "server/services/registry/selector.h"

namespace cairn::server {

struct RegistryWatchStats {
  size_t watches = 0;
  size_t groups = 0;
  size_t behind = 0;  // their sinks take no more
  uint64_t responses_made = 0;
  uint64_t responses_sent = 0;
  uint64_t full_states_sent = 0;
};

class RegistryWatches {
 public:
  // Calls back with true when a quorum has confirmed that everything committed before the call is in the
  // catalog.
  using Barrier = std::function<void(std::function<void(bool)> done)>;

  // How old what the catalog has may be: WatchAgeMs.
  using AgeMs = std::function<uint64_t()>;

  // All are borrowed.
  RegistryWatches(Loop& loop, Catalog& catalog, const Answerer& answerer, Barrier barrier, AgeMs age_ms);
  ~RegistryWatches();
  RegistryWatches(const RegistryWatches&) = delete;
  RegistryWatches& operator=(const RegistryWatches&) = delete;

  // The request has been checked. RESOURCE_EXHAUSTED.
  absl::StatusOr<std::unique_ptr<TableWatch>> Add(const cairn::v1::WatchRequest& request,
                                                  std::string peer_address, TableWatchSink* sink);

  // --- From whoever keeps the catalog ---
  // The catalog has moved on, from `before`. What changed on the way, service by service; may be nothing.
  using Changes = std::map<ServiceName, std::vector<InstanceChanged>>;
  void OnChanged(storage::Revision before, const Changes& changes);
  // The catalog is about to be emptied and read anew: nothing is sent until OnRebuilt, which finds out what
  // changed.
  void OnRebuilding();
  void OnRebuilt();

  // Ends all watches, telling their sinks.
  void EndAll(const absl::Status& why);

  // Appends those of a service (both names empty: of all), at most `limit` in all.
  void List(const std::string& name_space, const std::string& service, uint32_t limit,
            cairn::v1::SubscribersResponse* response) const;

  RegistryWatchStats stats() const;

 private:
  struct Group;
  struct Watcher;
  class Handle;
  using WatcherPtr = std::shared_ptr<Watcher>;
  using GroupPtr = std::shared_ptr<Group>;
  using SavedInstances = absl::btree_map<std::string, CatalogInstancePtr>;

  GroupPtr GroupOf(const ServiceName& service, InstanceSelector selector);
  void Remove(Watcher& watcher);
  void Resume(Watcher& watcher);
  // False: the group sees nothing of it.
  bool Append(Group& group, storage::Revision before, const std::vector<InstanceChanged>& changes);
  bool IsDegraded(const ServiceName& name) const;
  // Where the watcher begins, once that can be said. False: not yet.
  bool Place(Watcher& watcher);
  void PlaceWaiting();
  void AskBarrier();
  void StartFullState(Watcher& watcher, bool reset);
  const WireParts& DifferenceSince(Group& group, storage::Revision since);
  // The header of what is sent now.
  cairn::v1::RegistryHeader Header() {
    const uint64_t age_ms = age_ms_();
    turns_.Told(age_ms);
    return answerer_.Header(catalog_.revision(), age_ms);
  }
  void Deliver(const WatcherPtr& watcher);
  void Send(Watcher& watcher, const std::shared_ptr<const std::string>& response);
  void Schedule(const GroupPtr& group);
  void Post();
  void Work();
  // Tells all that have heard nothing since the last time, or everybody.
  void Progress(bool everybody);
  void ArmProgress();

  Loop& loop_;
  Catalog& catalog_;
  const Answerer& answerer_;
  const Barrier barrier_;
  const AgeMs age_ms_;
  ProgressTurns turns_;

  std::map<ServiceName, std::map<std::string, GroupPtr>> groups_;  // by key of the selector
  std::map<uint64_t, WatcherPtr> watchers_;                        // by number, in order of coming
  uint64_t next_number_ = 1;
  std::map<uint64_t, WatcherPtr> waiting_;
  std::unique_ptr<Timer> waiting_timer_;
  bool barrier_under_way_ = false;
  bool ready_ = false;                           // the catalog can be read
  std::map<ServiceName, SavedInstances> saved_;  // while the catalog is read anew: what watches have seen
  storage::Revision saved_at_;

  std::deque<GroupPtr> pending_;  // with watches to be looked at
  bool posted_ = false;
  std::unique_ptr<Timer> progress_timer_;
  RegistryWatchStats counted_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_WATCHES_H_
