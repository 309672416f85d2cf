// Brings watchers that are behind up to the current revision, in slices: out of the ring those that are a
// little behind, out of the store's event log the others. Those that stand near each other share one look at
// the events.
//
// Thread safety: none; belongs to the watch hub. Its own turns are posted to the loop.
#ifndef CAIRN_SERVER_CORE_WATCH_CATCH_UP_H_
#define CAIRN_SERVER_CORE_WATCH_CATCH_UP_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "server/core/watch/delivery_round.h"
#include "server/core/watch/event_ring.h"
#include "server/core/watch/watcher.h"
#include "server/loop/ports.h"

namespace cairn::server {

class CatchUp {
 public:
  // What becomes of a watcher. It is no longer among those that catch up when these are called.
  class Owner {
   public:
    virtual ~Owner() = default;
    virtual WatchHead HeaderAt(storage::Revision revision) const = 0;
    // Has got everything.
    virtual void OnSynced(Watcher& watcher) = 0;
    // Goes on from watcher.next: Add() again, now or when its stream takes more.
    virtual void OnStillBehind(Watcher& watcher) = 0;
    // Its next events are compacted, do not fit into the memory, or cannot be read: to be cancelled.
    virtual void OnCompacted(Watcher& watcher) = 0;
    virtual void OnTooLarge(Watcher& watcher) = 0;
    virtual void OnUnreadable(Watcher& watcher, const absl::Status& why) = 0;
    // After a slice: these streams had a watcher that became synced.
    virtual void OnStreamsSynced(const std::set<WatchStreamId>& streams) = 0;
  };

  // Everything is borrowed.
  CatchUp(Loop& loop, const WatchHubOptions& options, WatchPosition& position, EventRing& ring,
          DeliveryRound& round, Owner& owner)
      : loop_(loop), options_(options), position_(position), ring_(ring), round_(round), owner_(owner) {}

  // The watcher, in no list, catches up from watcher.next on.
  void Add(Watcher& watcher);
  void Remove(Watcher& watcher);

  // Something has changed for those that are behind: the compact revision, say.
  void Wake() {
    if (!ready_.empty()) Schedule();
  }

  // position.store is another one: what was asked of the former will not be answered.
  void StoreReplaced();

 private:
  using Key = std::pair<storage::Revision, uint64_t>;  // where it stands, then its serial
  using Ready = absl::btree_map<Key, Watcher*>;

  void Schedule();
  void Run();
  void RunInRing();
  void RunInStore();
  Ready::iterator SweepFrom(storage::Revision cursor, storage::Revision begin, storage::Revision end);
  void TakeTogether(Ready::iterator found, storage::Revision to);
  void DeliverTogether(storage::Revision reached, absl::Duration deadline);
  void CancelCompacted();

  Loop& loop_;
  const WatchHubOptions& options_;
  WatchPosition& position_;
  EventRing& ring_;
  DeliveryRound& round_;
  Owner& owner_;

  Ready ready_;
  storage::Revision ring_cursor_;
  storage::Revision store_cursor_;
  bool scheduled_ = false;
  bool store_is_loading_ = false;   // the store will wake us
  std::vector<Watcher*> together_;  // of the slice under way; kept for its memory

  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::shared_ptr<bool> store_alive_ = std::make_shared<bool>(true);  // another one for each store
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_WATCH_CATCH_UP_H_
