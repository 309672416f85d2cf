// One round of handing out events: matches revisions with the groups that watch their keys, then sends each
// watcher of those groups what it has not had. What is made for a group is made once, for all its watchers.
//
//   Begin(header) ─▶ Match(revision)… ─▶ Deliver(watcher)… ─▶ End()
//
// Thread safety: none; belongs to the watch hub. One round at a time; between rounds it keeps only memory.
#ifndef CAIRN_SERVER_CORE_WATCH_DELIVERY_ROUND_H_
#define CAIRN_SERVER_CORE_WATCH_DELIVERY_ROUND_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <vector>

#include "server/core/watch/event_ring.h"
#include "server/core/watch/group_delivery.h"
#include "server/core/watch/watch_index.h"
#include "server/core/watch/watch_message.h"
#include "server/core/watch/watcher.h"

namespace cairn::server {

class DeliveryRound {
 public:
  // Which groups a revision is matched with.
  enum class Wanted : uint8_t {
    kSynced,  // with watchers that have got everything so far
    kMarked,  // of Mark()
  };

  // Both are borrowed.
  DeliveryRound(const WatchIndex& index, const WatchPosition& position, const ResponseLimits& limits)
      : index_(index), position_(position), limits_(limits) {}

  void Begin(const WatchHead& header) { header_ = header; }
  // The group takes part in this round.
  void Mark(WatchGroup& group) { DeliveryOf(group); }

  // Notes the events of `held`, which must stay where it is until End. Returns the bytes somebody gets.
  size_t Match(HeldRevision& held, Wanted wanted);
  // The same for a revision with a tail, which must be the last of its round. The responses take at most
  // about `budget` bytes. After an error, nobody gets anything of this revision.
  absl::Status MatchLarge(const storage::RevisionEvents& events, Wanted wanted, uint64_t budget);
  // After Deliver() has returned false: true if the watcher's next response does not fit into the memory.
  static bool IsTooLargeFor(const Watcher& watcher) {
    const LargeResponse* large = watcher.group->delivery->large.get();
    return large != nullptr && large->is_dropped() && watcher.next == large->revision();
  }

  size_t groups() const { return used_; }
  WatchGroup& group(size_t number) { return *deliveries_[number].group; }

  // Sends what the watcher, whose group takes part, wants. False: its stream takes no more, watcher.next
  // tells where it stands.
  bool Deliver(Watcher& watcher);

  void End();

  uint64_t events_sent() const { return events_sent_; }

 private:
  GroupDelivery& DeliveryOf(WatchGroup& group);
  bool Send(Watcher& watcher, std::span<const ResponsePart> parts);
  bool MarkedGroupsOverlap(std::string_view lowest, std::string_view highest) const;
  void FetchPrevKv(storage::Revision revision, HeldEvent& event, bool is_large = false);

  const WatchIndex& index_;
  const WatchPosition& position_;
  const ResponseLimits limits_;

  WatchHead header_;
  std::deque<GroupDelivery> deliveries_;  // groups point into it; kept for their memory
  size_t used_ = 0;
  std::vector<WatchGroup*> found_;
  uint64_t events_sent_ = 0;
};

// The head of a response to the watch `id`.
WatchHead HeadOf(const WatchHead& header, int64_t id);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_WATCH_DELIVERY_ROUND_H_
