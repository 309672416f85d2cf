// What has changed lately, as v2 shows it, and who waits for more.
//
// A change by the v2 API is one event with its own action, also when it took away a whole directory; of any
// other revision each change of a key is one: set or delete. The latest kMaxEvents of them (and kMaxBytes)
// are kept; a member that starts reads them from the store's log of events.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_EVENTS_H_
#define CAIRN_SERVER_API_V2KEYS_V2_EVENTS_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/lifetime.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/system_listener.h"
#include "storage/mvcc/store.h"
#include "storage/ports/types.h"

namespace cairn::server {

struct V2Event {
  storage::Revision revision;
  std::string action;
  std::string path;
  bool dir = false;
  bool is_delete = false;
  int64_t expires_ms = 0;  // 0 = it stays
  // The change of the key, or of a directory's mark; nullptr: a directory that had none.
  std::shared_ptr<const std::string> wire;
  // What stood there before: the key, or a directory's mark; main 0 = there was none.
  bool previous_dir = false;
  storage::EventPosition previous;
  storage::EventPosition previous_mark;  // of its time to live; main 0 = there was none
};

class V2Events final : public SystemListener {
 public:
  static constexpr size_t kMaxEvents = 1'000;
  static constexpr size_t kMaxBytes = 16 << 20;

  class Watcher {
   public:
    virtual ~Watcher() = default;
    // May end this watcher, but no other. `text` is empty until one of those who hear of the event has
    // encoded it: the others take it from there.
    virtual void OnEvent(const V2Event& event, std::string* text) = 0;
    // The state was replaced, or this member serves nothing: what comes between would be missed.
    virtual void OnCleared() = 0;
  };

  V2Events(Kernel& kernel, const Caller& caller);
  ~V2Events() override;

  // Calls `visit` for what is known to concern the path from `from` on, in order, until it answers false.
  // False: the events from there on are not all known any more.
  bool Visit(const std::string& path, bool recursive, storage::Revision from,
             const std::function<bool(const V2Event&)>& visit) const;
  // The revision from which on all events are known.
  storage::Revision known_from() const { return known_from_; }

  // Of the path itself, or with `recursive` of all below it too. A directory above that goes concerns both.
  // Hidden nodes (names that begin with an underscore) concern only those who name them.
  // Waits until what this returns is destroyed; `watcher` lives as long.
  [[nodiscard]] std::shared_ptr<void> Add(const std::string& path, bool recursive, Watcher* watcher);
  size_t watchers() const { return watchers_.size(); }
  uint64_t expired() const { return expired_; }
  bool in_service() const { return in_service_; }

 private:
  struct Entry {
    bool recursive = false;
    Watcher* watcher = nullptr;
  };
  using Watchers = std::multimap<std::string, Entry, std::less<>>;  // each keeps its own iterator

  void OnApplied(std::span<const storage::RevisionEvents> events) override;
  void OnStateLeaving() override;
  void OnStateReplaced() override;
  void SetOutOfService(std::string_view reason) override;

  // --- What there was before this member started ---
  void BeginHistory();
  void ReadHistory(uint64_t reading);

  void Keep(V2Event event);
  void Trim();
  void Notify(const V2Event& event);
  void ClearWatchers();

  Kernel& kernel_;
  const Caller caller_;
  std::deque<V2Event> events_;
  size_t bytes_ = 0;
  storage::Revision known_from_;
  Watchers watchers_;
  uint64_t expired_ = 0;
  bool in_service_ = true;

  uint64_t reading_ = 0;  // which reading of history is under way; 0 = none
  uint64_t readings_ = 0;
  storage::Revision history_next_;
  storage::Revision history_end_;
  storage::Revision history_from_;
  std::deque<V2Event> history_;
  size_t history_bytes_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_EVENTS_H_
