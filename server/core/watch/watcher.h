// What the parts of the watch hub share: a watcher, the stream it belongs to, and how far the hub is.
//
// Thread safety: none; belongs to the watch hub.
#ifndef CAIRN_SERVER_CORE_WATCH_WATCHER_H_
#define CAIRN_SERVER_CORE_WATCH_WATCHER_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "server/access/caller.h"
#include "server/core/watch/watch_hub.h"
#include "server/core/watch/watch_index.h"
#include "server/loop/ports.h"
#include "storage/mvcc/store.h"
#include "storage/ports/types.h"

namespace cairn::server {

struct WatchStream;

struct Watcher {
  // kSynced: has got every event up to the current revision, in the group's list. kReady: behind, takes
  // events, among those that catch up. kBlocked: behind, its stream takes no more, in the stream's list.
  enum class State : uint8_t { kSynced, kReady, kBlocked };

  WatchStream* stream = nullptr;
  WatchGroup* group = nullptr;
  int64_t id = 0;
  // The first revision that is not dealt with yet; while synced, only a lower bound of what it wants (a start
  // revision in the future).
  storage::Revision next;
  uint64_t serial = 0;  // order of creation within the hub
  Watcher* list_before = nullptr;
  Watcher* list_after = nullptr;
  State state = State::kSynced;
  bool progress_notify = false;
  bool sent_since_notify = false;
};

struct WatchStream {
  WatchStreamId id = 0;
  WatchSink* sink = nullptr;
  Caller caller = Caller::Anonymous();
  Holding watches;              // in the caller's usage
  uint64_t rights_version = 0;  // at which all its watchers were checked
  absl::btree_map<int64_t, std::unique_ptr<Watcher>> watchers;
  int64_t next_watch_id = 0;
  // The watches that a compaction has ended. Their clients may still cancel them, and then expect an answer.
  absl::btree_set<int64_t> compacted;
  Watcher* blocked = nullptr;
  size_t behind = 0;  // watchers that are not synced
  bool progress_requested = false;
  storage::Revision progress_due;       // where the hub has noted it; 0: nowhere
  std::unique_ptr<Timer> notify_timer;  // from the first watcher with progress_notify on
  // Set where it was opened out of service, or events cannot be read: no request is taken until then.
  std::unique_ptr<Timer> end_timer;
};

// Where the hub stands, and what it reads from. Its parts refer to one of these.
struct WatchPosition {
  storage::Store* store = nullptr;
  storage::Revision revision;          // the last one shown to watchers
  storage::Revision compact_revision;  // 0 = never compacted
  uint64_t rights_version = 0;
};

inline bool TakesEvents(const WatchStream& stream, const WatchPosition& position) {
  return stream.rights_version == position.rights_version && stream.sink->writable();
}

inline void PushFront(Watcher*& head, Watcher* watcher) {
  watcher->list_before = nullptr;
  watcher->list_after = head;
  if (head != nullptr) head->list_before = watcher;
  head = watcher;
}

inline void Unlink(Watcher*& head, Watcher* watcher) {
  (watcher->list_before == nullptr ? head : watcher->list_before->list_after) = watcher->list_after;
  if (watcher->list_after != nullptr) watcher->list_after->list_before = watcher->list_before;
  watcher->list_before = watcher->list_after = nullptr;
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_WATCH_WATCHER_H_
