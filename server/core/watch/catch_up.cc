#include "server/core/watch/catch_up.h"

#include <algorithm>
#include <deque>

#include "common/check.h"

namespace cairn::server {

using storage::Revision;

namespace {

// How often a loop looks at the clock.
constexpr size_t kClockEvery = 64;
// Watchers that catch up in one slice.
constexpr size_t kMaxTogether = 10'000;

}  // namespace

void CatchUp::Add(Watcher& watcher) {
  ready_.emplace(Key(watcher.next, watcher.serial), &watcher);
  Schedule();
}

void CatchUp::Remove(Watcher& watcher) { ready_.erase(Key(watcher.next, watcher.serial)); }

void CatchUp::StoreReplaced() {
  store_alive_ = std::make_shared<bool>(true);
  store_is_loading_ = false;
  Wake();
}

void CatchUp::Schedule() {
  if (scheduled_) return;
  scheduled_ = true;
  loop_.Post([this, alive = std::weak_ptr<bool>(alive_)] {
    if (alive.expired()) return;
    scheduled_ = false;
    Run();
  });
}

// One slice for those within the ring, one for those behind it.
void CatchUp::Run() {
  round_.Begin(owner_.HeaderAt(position_.revision));
  RunInRing();
  RunInStore();
  const bool in_ring = ready_.lower_bound({ring_.first(), 0}) != ready_.end();
  const bool in_store = !ready_.empty() && ready_.begin()->first.first < ring_.first();
  if (in_ring || (in_store && !store_is_loading_)) Schedule();
}

// Where a sweep over the positions [begin, end) goes on: the watchers at or behind `cursor`, else from the
// start. Sweeping makes everybody progress, however far back one watcher begins.
CatchUp::Ready::iterator CatchUp::SweepFrom(Revision cursor, Revision begin, Revision end) {
  auto found = ready_.lower_bound({std::max(cursor, begin), 0});
  if (found == ready_.end() || found->first.first >= end) found = ready_.lower_bound({begin, 0});
  return found;
}

// Takes the watchers from `found` on whose position is in [.., to] out of the ready set and marks their
// groups.
void CatchUp::TakeTogether(Ready::iterator found, Revision to) {
  const auto begin = found;
  for (; found != ready_.end() && found->first.first <= to && together_.size() < kMaxTogether; ++found) {
    together_.push_back(found->second);
    round_.Mark(*found->second->group);
  }
  ready_.erase(begin, found);
}

// The watchers taken together have been shown all events in front of `reached`.
void CatchUp::DeliverTogether(Revision reached, absl::Duration deadline) {
  std::vector<Watcher*> taken;
  taken.swap(together_);
  std::set<WatchStreamId> synced_streams;
  std::vector<Watcher*> too_large;
  size_t count = 0;
  bool in_time = true;
  for (Watcher* watcher : taken) {
    if (++count % kClockEvery == 0) in_time = in_time && loop_.Now() < deadline;
    const bool dealt_with = in_time && round_.Deliver(*watcher);
    if (dealt_with) watcher->next = std::max(watcher->next, reached);
    if (dealt_with && watcher->next > position_.revision) {
      owner_.OnSynced(*watcher);
      if (watcher->stream->progress_requested) synced_streams.insert(watcher->stream->id);
    } else if (!dealt_with && DeliveryRound::IsTooLargeFor(*watcher)) {
      too_large.push_back(watcher);
    } else {
      owner_.OnStillBehind(*watcher);
    }
  }
  taken.clear();
  together_.swap(taken);  // keeps the room
  round_.End();
  for (Watcher* watcher : too_large) owner_.OnTooLarge(*watcher);  // This may end its group.
  if (!synced_streams.empty()) owner_.OnStreamsSynced(synced_streams);
}

void CatchUp::RunInRing() {
  const auto found = SweepFrom(ring_cursor_, ring_.first(), ring_.next());
  if (found == ready_.end()) return;
  const absl::Duration deadline = loop_.Now() + options_.slice;
  const Revision from = found->first.first;
  const Revision end = std::min(ring_.next(), from + options_.max_catch_up_revisions);
  TakeTogether(found, end - 1);
  size_t bytes = 0;
  Revision reached = from;
  while (reached < end && bytes < options_.max_catch_up_bytes) {
    // A former value may have come from the disk.
    if (reached > from && loop_.Now() >= deadline) break;
    bytes += round_.Match(ring_.at(reached), DeliveryRound::Wanted::kMarked);
    ++reached;
  }
  ring_cursor_ = reached;
  DeliverTogether(reached, deadline + options_.slice);
}

void CatchUp::RunInStore() {
  if (store_is_loading_) return;
  CancelCompacted();
  const Revision ring_first = ring_.first();
  const auto found = SweepFrom(store_cursor_, Revision(0), ring_first);
  if (found == ready_.end() || found->first.first >= ring_first) return;
  absl::Duration deadline = loop_.Now() + options_.slice;
  const Revision from = found->first.first;
  const Revision end = std::min(ring_first, from + options_.max_catch_up_revisions);
  TakeTogether(found, end - 1);

  std::deque<HeldRevision> scanned;  // only what somebody here gets
  size_t bytes = 0;
  int64_t looked_at = 0;
  absl::Status tail_status;
  Revision reached = from;
  auto visit = [&](storage::RevisionEvents&& events) {
    const Revision revision = events.revision;
    if (events.HasTail(storage::Space::kEtcd)) {
      tail_status = round_.MatchLarge(events, DeliveryRound::Wanted::kMarked, options_.spare_memory());
      deadline = absl::InfiniteDuration();  // Serve all watchers now, or the rest would read the tail again.
      return false;
    }
    scanned.push_back(Hold(std::move(events)));
    const size_t matched = round_.Match(scanned.back(), DeliveryRound::Wanted::kMarked);
    if (matched == 0) scanned.pop_back();
    bytes += matched;
    reached = revision + 1;
    return bytes < options_.max_catch_up_bytes && ++looked_at < options_.max_catch_up_revisions &&
           loop_.Now() < deadline;  // a former value may have come from the disk
  };
  store_is_loading_ = true;
  auto wake = [this, alive = std::weak_ptr<bool>(store_alive_)] {
    if (alive.expired()) return;
    store_is_loading_ = false;
    Wake();
  };
  // Not only to `end`: a restore that keeps watches leaves out as many revisions as could have been written
  // since 2020, and slice by slice those would take hours.
  absl::StatusOr<Revision> next =
      position_.store->ScanEvents(from, ring_first - 1, options_.slice, visit, wake);
  if (!tail_status.ok()) next = absl::DataLossError(tail_status.message());
  if (next.ok() || !absl::IsUnavailable(next.status())) store_is_loading_ = false;
  if (next.ok()) reached = *next;
  store_cursor_ = reached;
  DeliverTogether(reached, deadline + options_.slice);
  if (next.ok() || absl::IsUnavailable(next.status())) return;
  if (absl::IsOutOfRange(next.status())) {
    position_.compact_revision = std::max(position_.compact_revision, position_.store->compact_revision());
    CAIRN_CHECK(from < position_.compact_revision)
        << "the store says that " << from << " is compacted, its compact revision is "
        << position_.compact_revision;
    return CancelCompacted();
  }
  while (!ready_.empty() && ready_.begin()->first.first < ring_.first()) {
    Watcher& watcher = *ready_.begin()->second;
    ready_.erase(ready_.begin());
    owner_.OnUnreadable(watcher, next.status());
  }
}

// Watchers whose next events are gone: not in the ring, and below the compact revision.
void CatchUp::CancelCompacted() {
  const Revision gone = std::min(position_.compact_revision, ring_.first());
  while (!ready_.empty() && ready_.begin()->first.first < gone) {
    Watcher& watcher = *ready_.begin()->second;
    ready_.erase(ready_.begin());
    owner_.OnCompacted(watcher);
  }
}

}  // namespace cairn::server
