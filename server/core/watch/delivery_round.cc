#include "server/core/watch/delivery_round.h"

namespace cairn::server {

using storage::Revision;

namespace {

// Field numbers of WatchResponse.
constexpr int kWatchId = 2;
constexpr int kFragment = 7;

bool GroupGets(const WatchGroup& group, const storage::Event& event, DeliveryRound::Wanted wanted) {
  if (event.is_delete ? group.wishes.no_delete : group.wishes.no_put) return false;
  return wanted == DeliveryRound::Wanted::kSynced ? group.synced != nullptr : group.delivery != nullptr;
}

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
      if (!GroupGets(*group, event.event, wanted)) continue;
      if (group->wishes.prev_kv) FetchPrevKv(held.revision, event);
      DeliveryOf(*group).events.push_back({held.revision, &event});
      matched_bytes += event.event.wire->size() + (event.prev_kv == nullptr ? 0 : event.prev_kv->size());
    }
  }
  return matched_bytes;
}

absl::Status DeliveryRound::MatchLarge(const storage::RevisionEvents& events, Wanted wanted,
                                       uint64_t budget) {
  auto left = static_cast<int64_t>(budget);
  const auto match = [&](const storage::Event& event) {
    found_.clear();
    if (event.space == storage::Space::kEtcd) index_.Find(event.key, &found_);
    if (found_.empty()) return;
    HeldEvent held{.event = event, .prev_kv = nullptr};
    for (WatchGroup* group : found_) {
      if (!GroupGets(*group, event, wanted)) continue;
      std::unique_ptr<LargeResponse>& large = DeliveryOf(*group).large;
      if (large == nullptr)
        large = std::make_unique<LargeResponse>(events.revision, group->wishes.fragment, limits_);
      if (large->is_dropped()) continue;
      if (group->wishes.prev_kv) FetchPrevKv(events.revision, held, /*is_large=*/true);
      large->Add(*event.wire, group->wishes.prev_kv ? held.prev_kv.get() : nullptr, &left);
    }
  };
  for (const storage::Event& event : events.events) match(event);
  const auto is_wanted = [&](std::string_view lowest, std::string_view highest) {
    return wanted == Wanted::kSynced || MarkedGroupsOverlap(lowest, highest);
  };
  absl::Status status = events.tail->VisitWanted(is_wanted, match);
  for (size_t i = 0; i < used_; ++i) {
    if (!status.ok()) deliveries_[i].large = nullptr;
    if (deliveries_[i].large != nullptr) deliveries_[i].large->Finish();
  }
  return status;
}

bool DeliveryRound::MarkedGroupsOverlap(std::string_view lowest, std::string_view highest) const {
  for (size_t i = 0; i < used_; ++i) {
    const WatchRange range = deliveries_[i].group->range();
    if (range.key <= highest && (range.key >= lowest || range.Contains(lowest))) return true;
  }
  return false;
}

// As a range at the revision before would find it: nothing once that is compacted.
void DeliveryRound::FetchPrevKv(Revision revision, HeldEvent& event, bool is_large) {
  if (event.prev_kv_known) return;
  event.prev_kv_known = true;
  if (event.event.previous.main == Revision(0) || revision - 1 < position_.compact_revision) return;
  event.prev_kv = is_large ? position_.store->UncachedKeyValueAt(event.event.space, event.event.previous)
                           : position_.store->KeyValueAt(event.event.space, event.event.previous);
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
  GroupDelivery& delivery = *watcher.group->delivery;
  if (!Send(watcher, delivery.PartsFrom(watcher.next, limits_))) return false;
  if (delivery.large == nullptr || watcher.next > delivery.large->revision()) return true;
  watcher.next = delivery.large->revision();
  return !delivery.large->is_dropped() && Send(watcher, delivery.large->parts());
}

bool DeliveryRound::Send(Watcher& watcher, std::span<const ResponsePart> parts) {
  bool within_response = false;
  for (const ResponsePart& part : parts) {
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
