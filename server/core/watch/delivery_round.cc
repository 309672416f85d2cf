#include "server/core/watch/delivery_round.h"

namespace cairn::server {

using storage::Revision;

namespace {

// Field numbers of WatchResponse.
constexpr int kWatchId = 2;
constexpr int kFragment = 7;

}  // namespace

WatchHead HeadOf(const WatchHead& header, int64_t id) {
  WatchHead head = header;
  head.AppendVarintField(kWatchId, static_cast<uint64_t>(id));
  return head;
}

size_t DeliveryRound::Match(HeldRevision& held, Wanted wanted) {
  size_t matched_bytes = 0;
  for (HeldEvent& event : held.events) {
    found_.clear();
    index_.Find(event.event.key, &found_);
    for (WatchGroup* group : found_) {
      if (event.event.is_delete ? group->wishes.no_delete : group->wishes.no_put) continue;
      if (wanted == Wanted::kSynced ? group->synced == nullptr : group->delivery == nullptr) continue;
      if (group->wishes.prev_kv) FetchPrevKv(held.revision, event);
      DeliveryOf(*group).events.push_back({held.revision, &event});
      matched_bytes += event.event.wire->size() + (event.prev_kv == nullptr ? 0 : event.prev_kv->size());
    }
  }
  return matched_bytes;
}

// As a range at the revision before would find it: nothing once that is compacted.
void DeliveryRound::FetchPrevKv(Revision revision, HeldEvent& event) {
  if (event.prev_kv_known) return;
  event.prev_kv_known = true;
  if (event.event.previous.main == Revision(0) || revision - 1 < position_.compact_revision) return;
  event.prev_kv = position_.store->KeyValueAt(event.event.space, event.event.previous);
}

GroupDelivery& DeliveryRound::DeliveryOf(WatchGroup& group) {
  if (group.delivery == nullptr) {
    if (used_ == deliveries_.size()) deliveries_.emplace_back();
    group.delivery = &deliveries_[used_++];
    group.delivery->Start(&group);
  }
  return *group.delivery;
}

bool DeliveryRound::Deliver(Watcher& watcher) {
  bool within_response = false;
  for (const ResponsePart& part : watcher.group->delivery->PartsFrom(watcher.next, limits_)) {
    // The fragments of a response are not torn apart.
    if (!within_response && !TakesEvents(*watcher.stream, position_)) {
      watcher.next = part.first;
      return false;
    }
    within_response = part.more_fragments;
    WatchHead head = HeadOf(header_, watcher.id);
    if (part.more_fragments) head.AppendVarintField(kFragment, 1);
    watcher.stream->sink->Send({.head = head, .tail = part.bytes});
    watcher.sent_since_notify = true;
    events_sent_ += part.events;
  }
  return true;
}

void DeliveryRound::End() {
  for (size_t i = 0; i < used_; ++i) {
    for (const GroupDelivery::Matched& matched : deliveries_[i].events) {
      // The ring does not count these bytes: who is late fetches them again.
      matched.event->prev_kv.reset();
      matched.event->prev_kv_known = false;
    }
    deliveries_[i].group->delivery = nullptr;
    deliveries_[i].Start(nullptr);
  }
  used_ = 0;
  // One round over very many groups should not be paid for ever.
  constexpr size_t kKeep = 1024;
  if (deliveries_.size() > kKeep) deliveries_.resize(kKeep);
}

}  // namespace cairn::server
