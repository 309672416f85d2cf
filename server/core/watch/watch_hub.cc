#include "server/core/watch/watch_hub.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "proto/errors.h"
#include "server/core/watch/catch_up.h"
#include "server/core/watch/delivery_round.h"
#include "server/core/watch/event_ring.h"
#include "server/core/watch/rights_sweep.h"
#include "server/core/watch/watch_index.h"
#include "server/core/watch/watcher.h"

namespace cairn::server {

using storage::Revision;

namespace {

constexpr int64_t kInvalidWatchId = -1;

// A client that knows no other member opens its stream again at once.
constexpr absl::Duration kOutOfServicePause = absl::Milliseconds(100);
constexpr absl::Duration kUnreadablePause = absl::Seconds(1);

// Field numbers of WatchResponse.
constexpr int kCreated = 3;
constexpr int kCanceled = 4;
constexpr int kCompactRevision = 5;

// 64 bits that look random, the same for the same `seed` (splitmix64's finaliser).
uint64_t Scramble(uint64_t seed) {
  seed = (seed ^ (seed >> 30)) * 0xbf58476d1ce4e5b9;
  seed = (seed ^ (seed >> 27)) * 0x94d049bb133111eb;
  return seed ^ (seed >> 31);
}

size_t LongBytes(size_t range_bytes) {
  constexpr size_t kFree = 1024;  // costs no more than the watch itself
  return std::max(range_bytes, kFree) - kFree;
}

// etcd sends a refusal as Go prints a gRPC error, and its clients compare the whole text.
std::string RefusalReason(ClientError error) {
  const ErrorInfo& info = InfoOf(error);
  const char* code = info.code == GrpcCode::kInvalidArgument   ? "InvalidArgument"
                     : info.code == GrpcCode::kUnauthenticated ? "Unauthenticated"
                                                               : "PermissionDenied";
  return absl::StrCat("rpc error: code = ", code, " desc = ", std::string(info.text));
}

}  // namespace

class WatchHub::Impl final : public CatchUp::Owner, public RightsSweep::Owner {
 public:
  Impl(Loop& loop, storage::Store& store, WatchHubOptions options)
      : loop_(loop),
        options_(std::move(options)),
        position_{&store, store.revision(), store.compact_revision()},
        ring_(options_.ring_bytes),
        round_(index_, position_, {options_.max_response_bytes, options_.max_fragment_bytes}),
        catch_up_(loop, options_, position_, ring_, round_, *this) {
    ring_.Reset(position_.revision + 1);
  }

  ~Impl() override {
    while (!streams_.empty()) CloseStream(streams_.begin()->first);
  }

  void OnApplied(std::vector<storage::RevisionEvents> events) {
    if (events.empty()) return;
    for (storage::RevisionEvents& revision : events) {
      if (revision.HasTail(storage::Space::kEtcd)) {
        ShowLarge(revision);
        continue;
      }
      HeldRevision& held = ring_.Append(std::move(revision));
      round_.Match(held, DeliveryRound::Wanted::kSynced);
    }
    Show(ring_.next() - 1);
    ring_.Trim(/*needed=*/behind_ > 0);
    AnswerDueProgress();
  }

  // The ring cannot hold a tail, so watchers that are behind read it from the store.
  void ShowLarge(const storage::RevisionEvents& events) {
    if (watchers_ > behind_)
      round_.MatchLarge(events, DeliveryRound::Wanted::kSynced, options_.spare_memory()).IgnoreError();
    Show(events.revision);
    ring_.Reset(events.revision + 1);
  }

  // Ends a round for the watchers that are in step.
  void Show(Revision revision) {
    position_.revision = revision;
    CAIRN_CHECK(position_.revision <= position_.store->revision())
        << position_.revision << " is shown before it is committed";
    round_.Begin(HeaderAt(position_.revision));
    for (size_t i = 0; i < round_.groups(); ++i) DeliverToSynced(round_.group(i));
    round_.End();
  }

  void OnCompacted(Revision compact_revision) {
    position_.compact_revision = std::max(position_.compact_revision, compact_revision);
    catch_up_.Wake();
  }

  // Revisions went by that were never shown here: everybody reads the store from where they stand.
  void OnStoreReplaced(storage::Store& store) {
    const Revision seen = position_.revision;
    CAIRN_CHECK(store.revision() >= seen || watchers_ == 0)
        << "the revision goes back from " << seen << " to " << store.revision();
    position_ = {&store, store.revision(), store.compact_revision(), position_.rights_version};
    ring_.Reset(position_.revision + 1);
    for (auto& [stream_id, stream] : streams_) {
      for (auto& [watch_id, watcher] : stream->watchers) {
        if (watcher->state != Watcher::State::kSynced) continue;
        watcher->next = std::max(watcher->next, seen + 1);
        if (watcher->next > position_.revision) continue;
        Unlink(watcher->group->synced, watcher.get());
        BecomeBehind(*watcher);
      }
    }
    catch_up_.StoreReplaced();
    AnswerDueProgress();
  }

  void SetOutOfService(std::string reason) {
    out_of_service_ = std::move(reason);
    if (out_of_service_.empty()) return;
    for (const WatchStreamId last = last_stream_id_; !streams_.empty() && streams_.begin()->first <= last;) {
      EndStream(streams_.begin()->first, out_of_service_);
    }
  }

  void RecheckRights() {
    ++position_.rights_version;
    sweep_.Start();
  }

  WatchStreamId OpenStream(const Caller& caller, WatchSink* sink) {
    auto stream = std::make_unique<WatchStream>();
    stream->id = ++last_stream_id_;
    stream->sink = sink;
    stream->caller = caller;
    stream->watches = caller.Hold(&Usage::watches, 0);
    stream->rights_version = position_.rights_version;
    const WatchStreamId id = stream->id;
    if (!out_of_service_.empty()) {
      stream->end_timer =
          loop_.After(kOutOfServicePause, [this, id, reason = out_of_service_] { EndStream(id, reason); });
    }
    streams_.emplace(id, std::move(stream));
    return id;
  }

  void CloseStream(WatchStreamId id) {
    const auto found = streams_.find(id);
    if (found == streams_.end()) return;
    WatchStream& stream = *found->second;
    for (auto& [watch_id, watcher] : stream.watchers) Detach(*watcher);
    progress_due_.erase({stream.progress_due, id});
    streams_.erase(found);
  }

  void Handle(WatchStreamId id, const etcdserverpb::WatchRequest& request) {
    const auto found = streams_.find(id);
    if (found == streams_.end()) return;
    WatchStream& stream = *found->second;
    if (stream.end_timer != nullptr) return;
    switch (request.request_union_case()) {
      case etcdserverpb::WatchRequest::kCreateRequest:
        return Create(stream, request.create_request());
      case etcdserverpb::WatchRequest::kCancelRequest:
        return Cancel(stream, request.cancel_request().watch_id());
      case etcdserverpb::WatchRequest::kProgressRequest:
        stream.progress_requested = true;
        return TryProgress(stream);
      case etcdserverpb::WatchRequest::REQUEST_UNION_NOT_SET:
        return;
    }
  }

  void OnWritable(WatchStreamId id) {
    const auto found = streams_.find(id);
    if (found == streams_.end()) return;
    WatchStream& stream = *found->second;
    while (stream.blocked != nullptr) {
      Watcher& watcher = *stream.blocked;
      Unlink(stream.blocked, &watcher);
      MakeReady(watcher);
    }
    TryProgress(stream);
  }

  WatchHubStats stats() const {
    return {.streams = streams_.size(),
            .watchers = watchers_,
            .behind = behind_,
            .ring_bytes = ring_.bytes(),
            .events_sent = round_.events_sent(),
            .progress_waits = progress_due_.size()};
  }

 private:
  // --- Requests ---

  void Create(WatchStream& stream, const etcdserverpb::WatchCreateRequest& request) {
    if (request.start_revision() < 0) return RefuseCreate(stream, InfoOf(ClientError::kCompacted).text);
    // Single key "\0" is the smallest there is: an empty key means it, too.
    static constexpr std::string_view kZero("\0", 1);
    WatchRange range{.key = request.key(), .end = request.range_end()};
    if (range.key.empty()) range.key = kZero;
    if (range.end == kZero) {
      range.kind = WatchRange::Kind::kFromKey;
      range.end = {};
    } else if (!range.end.empty()) {
      range.kind = WatchRange::Kind::kBounded;
    }
    if (const ClientError error = MayRead(stream, range); error != ClientError::kOk) {
      return RefuseCreate(stream, RefusalReason(error));
    }
    if (range.kind == WatchRange::Kind::kBounded && range.key >= range.end) {
      return RefuseCreate(stream, "mvcc: watcher range is empty");
    }
    if (request.watch_id() != 0 && stream.watchers.contains(request.watch_id())) {
      return RefuseCreate(stream, "mvcc: duplicate watch ID provided on the WatchStream");
    }
    if (stream.watchers.size() >= options_.max_watchers_per_stream) {
      return RefuseCreate(stream, absl::StrCat("etcdserver: too many watches on one stream (limit ",
                                               options_.max_watchers_per_stream, "): open another stream"));
    }
    // The stream has one Holding for all its watches.
    const ClientError refusal =
        stream.caller.TakeWatch(&Usage::watches, watchers_, options_.max_watchers).refusal;
    if (refusal == ClientError::kWatchLimit) return RefuseCreate(stream, InfoOf(refusal).text);
    if (refusal != ClientError::kOk) {
      return RefuseCreate(stream, absl::StrCat("etcdserver: too many watches on this member (limit ",
                                               options_.max_watchers, "): use another member"));
    }

    const size_t long_bytes = LongBytes(range.key.size() + range.end.size());
    if (long_bytes_ + long_bytes > options_.max_long_bytes) {
      return RefuseCreate(
          stream, absl::StrCat("etcdserver: too many bytes of long keys are watched on this member (limit ",
                               options_.max_long_bytes, "): use another member"));
    }

    int64_t id = request.watch_id();
    if (id == 0) {
      while (stream.watchers.contains(stream.next_watch_id)) ++stream.next_watch_id;
      id = stream.next_watch_id++;
    }
    stream.compacted.erase(id);
    WatchHead created = HeadOf(HeaderAt(position_.revision), id);
    created.AppendVarintField(kCreated, 1);
    stream.sink->Send({.head = created, .tail = nullptr});

    const Revision start =
        request.start_revision() == 0 ? position_.revision + 1 : Revision(request.start_revision());
    if (start < position_.compact_revision) return SendCompacted(stream, id, position_.compact_revision);

    WatchWishes wishes{.prev_kv = request.prev_kv(), .fragment = request.fragment()};
    for (const int filter : request.filters()) {
      wishes.no_put |= filter == etcdserverpb::WatchCreateRequest::NOPUT;
      wishes.no_delete |= filter == etcdserverpb::WatchCreateRequest::NODELETE;
    }
    auto owned = std::make_unique<Watcher>();
    Watcher& watcher = *owned;
    watcher.stream = &stream;
    watcher.group = index_.Acquire(range, wishes);
    long_bytes_ += long_bytes;
    watcher.id = id;
    watcher.next = start;
    watcher.serial = ++last_serial_;
    watcher.progress_notify = request.progress_notify();
    stream.watchers.emplace(id, std::move(owned));
    ++watchers_;
    stream.watches.Set(stream.watches.amount() + 1);
    if (start > position_.revision) {
      PushFront(watcher.group->synced, &watcher);
    } else {
      BecomeBehind(watcher);
    }
    if (watcher.progress_notify && stream.notify_timer == nullptr) StartNotifyTimer(stream);
  }

  void RefuseCreate(WatchStream& stream, std::string_view reason) {
    etcdserverpb::WatchResponse response;
    response.set_created(true);
    response.set_canceled(true);
    response.set_cancel_reason(std::string(reason));
    SendWithReason(stream, HeaderAt(position_.revision), kInvalidWatchId, response);
  }

  void Cancel(WatchStream& stream, int64_t id) {
    const auto found = stream.watchers.find(id);
    const bool is_running = found != stream.watchers.end();
    if (!is_running && stream.compacted.erase(id) == 0) return;
    WatchHead canceled = HeadOf(HeaderAt(position_.revision), id);
    canceled.AppendVarintField(kCanceled, 1);
    stream.sink->Send({.head = canceled, .tail = nullptr});
    if (!is_running) return;
    Remove(*found->second);
    TryProgress(stream);
  }

  // etcd's header of this response has no revision: nothing is promised.
  void SendCompacted(WatchStream& stream, int64_t id, Revision compacted,
                     std::shared_ptr<const std::string> reason = nullptr) {
    constexpr size_t kMaxRemembered = 1000;  // Most clients never cancel such a watch.
    if (stream.compacted.size() >= kMaxRemembered) stream.compacted.erase(stream.compacted.begin());
    stream.compacted.insert(id);
    WatchHead canceled = HeadOf(HeaderAt(Revision(0)), id);
    canceled.AppendVarintField(kCanceled, 1);
    canceled.AppendVarintField(kCompactRevision, static_cast<uint64_t>(compacted.value()));
    stream.sink->Send({.head = canceled, .tail = std::move(reason)});
  }

  // `response` holds what follows the watch id.
  static void SendWithReason(WatchStream& stream, const WatchHead& header, int64_t id,
                             const etcdserverpb::WatchResponse& response) {
    stream.sink->Send({.head = HeadOf(header, id),
                       .tail = std::make_shared<const std::string>(response.SerializeAsString())});
  }

  // --- Heads ---

  WatchHead HeaderAt(Revision revision) const override {
    return EncodeWatchHeader(options_.cluster_id, options_.member_id, revision, options_.term().value());
  }

  // --- States of a watcher ---

  // From synced or new (in no list) to behind at watcher.next.
  void BecomeBehind(Watcher& watcher) {
    ++watcher.stream->behind;
    ++behind_;
    Requeue(watcher);
  }

  // Behind, in no list: where does it wait?
  void Requeue(Watcher& watcher) {
    if (TakesEvents(*watcher.stream, position_)) return MakeReady(watcher);
    watcher.state = Watcher::State::kBlocked;
    PushFront(watcher.stream->blocked, &watcher);
  }

  void MakeReady(Watcher& watcher) {
    watcher.state = Watcher::State::kReady;
    catch_up_.Add(watcher);
  }

  // Takes the watcher out of all that knows it but its stream.
  void Detach(Watcher& watcher) {
    switch (watcher.state) {
      case Watcher::State::kSynced:
        Unlink(watcher.group->synced, &watcher);
        break;
      case Watcher::State::kReady:
        catch_up_.Remove(watcher);
        break;
      case Watcher::State::kBlocked:
        Unlink(watcher.stream->blocked, &watcher);
        break;
    }
    if (watcher.state != Watcher::State::kSynced) {
      --watcher.stream->behind;
      --behind_;
    }
    long_bytes_ -= LongBytes(watcher.group->bytes.size());
    index_.Release(watcher.group);
    --watchers_;
    watcher.stream->watches.Set(watcher.stream->watches.amount() - 1);
  }

  void Remove(Watcher& watcher) {
    Detach(watcher);
    watcher.stream->watchers.erase(watcher.id);  // destroys it
  }

  // --- Handing out events ---

  void DeliverToSynced(WatchGroup& group) {
    for (Watcher *watcher = group.synced, *after; watcher != nullptr; watcher = after) {
      after = watcher->list_after;
      if (round_.Deliver(*watcher)) continue;
      Unlink(group.synced, watcher);
      BecomeBehind(*watcher);
    }
  }

  // `reason` by value: it may be the stream's own.
  void EndStream(WatchStreamId id, std::string reason) {  // NOLINT(performance-unnecessary-value-param)
    WatchSink* const sink = streams_.at(id)->sink;
    CloseStream(id);
    sink->OnOutOfService(reason);
  }

  // --- CatchUp::Owner ---

  void OnSynced(Watcher& watcher) override {
    --watcher.stream->behind;
    --behind_;
    watcher.state = Watcher::State::kSynced;
    PushFront(watcher.group->synced, &watcher);
  }

  void OnStillBehind(Watcher& watcher) override { Requeue(watcher); }

  void OnCompacted(Watcher& watcher) override {
    WatchStream& stream = *watcher.stream;
    SendCompacted(stream, watcher.id, position_.compact_revision);
    Remove(watcher);
    TryProgress(stream);
  }

  // Report a compaction, because every client knows that it must then read the keys again.
  void OnTooLarge(Watcher& watcher) override {
    WatchStream& stream = *watcher.stream;
    etcdserverpb::WatchResponse response;
    response.set_cancel_reason(
        absl::StrCat("cairn: the member lacks the memory to send all deletions of revision ",
                     watcher.next.value(), ": read the keys again"));
    SendCompacted(stream, watcher.id, watcher.next + 1,
                  std::make_shared<const std::string>(response.SerializeAsString()));
    Remove(watcher);
    TryProgress(stream);
  }

  // Nobody shall miss an event silently. The watcher stays behind until its stream ends, so that none is told
  // of progress; and a client that knows no other member does not come back at once, again and again.
  void OnUnreadable(Watcher& watcher, const absl::Status& why) override {
    WatchStream& stream = *watcher.stream;
    watcher.state = Watcher::State::kBlocked;
    PushFront(stream.blocked, &watcher);
    if (stream.end_timer != nullptr) return;
    std::string reason =
        absl::StrCat("etcdserver: cannot read the events from revision ", watcher.next.value(),
                     " on: ", why.message(), "; watch at another member");
    stream.end_timer = loop_.After(
        kUnreadablePause, [this, id = stream.id, reason = std::move(reason)] { EndStream(id, reason); });
  }

  void OnStreamsSynced(const std::set<WatchStreamId>& streams) override {
    for (const WatchStreamId id : streams) TryProgress(*streams_.at(id));
  }

  // --- Rights ---

  // The check and the watch use the same normalised range.
  ClientError MayRead(const WatchStream& stream, const WatchRange& range) const {
    if (!options_.may_read) return ClientError::kOk;
    return options_.may_read(stream.caller, range.key,
                             range.kind == WatchRange::Kind::kFromKey ? storage::kNoRangeEnd : range.end);
  }

  bool RecheckWatcher(Watcher& watcher) override {
    WatchStream& stream = *watcher.stream;
    const ClientError error = MayRead(stream, watcher.group->range());
    if (error == ClientError::kOk) return true;
    if (error != ClientError::kPermissionDenied) {
      EndStream(stream.id, std::string(InfoOf(error).text));
      return false;
    }
    etcdserverpb::WatchResponse response;
    response.set_canceled(true);
    response.set_cancel_reason(RefusalReason(error));
    SendWithReason(stream, HeaderAt(Revision(0)), watcher.id, response);
    Remove(watcher);
    return false;
  }

  void OnStreamChecked(WatchStream& stream) override {
    if (stream.blocked != nullptr || stream.progress_requested) OnWritable(stream.id);
  }

  // --- Progress ---

  // Would a progress response at the current revision keep its promise, and take nobody back before its
  // start?
  bool MayNotify(const Watcher& watcher) const {
    return watcher.state == Watcher::State::kSynced && watcher.next <= position_.revision + 1;
  }

  // Answers a progress request of the stream once all its watchers are synced.
  void TryProgress(WatchStream& stream) {
    if (!stream.progress_requested || stream.behind > 0) return;
    Revision due;
    for (const auto& [id, watcher] : stream.watchers) due = std::max(due, watcher->next - 1);
    if (due > position_.revision) {
      progress_due_.erase({stream.progress_due, stream.id});
      stream.progress_due = due;
      progress_due_.emplace(due, stream.id);
      return;
    }
    if (!stream.sink->writable()) return;
    stream.progress_requested = false;
    stream.sink->Send({.head = HeadOf(HeaderAt(position_.revision), kInvalidWatchId), .tail = nullptr});
  }

  // Streams whose future watchers begin now.
  void AnswerDueProgress() {
    while (!progress_due_.empty() && progress_due_.begin()->first <= position_.revision) {
      const WatchStreamId id = progress_due_.begin()->second;
      progress_due_.erase(progress_due_.begin());
      TryProgress(*streams_.at(id));
    }
  }

  void StartNotifyTimer(WatchStream& stream) {
    // Up to a tenth later, so that the streams of a restarted member do not tick together.
    const double jitter =
        static_cast<double>(Scramble(stream.id) >> 11) / static_cast<double>(uint64_t{1} << 53);
    const absl::Duration interval = options_.progress_notify_interval * (1 + jitter / 10);
    stream.notify_timer = loop_.After(interval, [this, &stream] { Notify(stream); });
  }

  void Notify(WatchStream& stream) {
    bool any = false;
    const WatchHead header = HeaderAt(position_.revision);
    for (auto& [id, watcher] : stream.watchers) {
      if (!watcher->progress_notify) continue;
      any = true;
      const bool skip = std::exchange(watcher->sent_since_notify, false);
      if (skip || !MayNotify(*watcher) || !stream.sink->writable()) continue;
      stream.sink->Send({.head = HeadOf(header, id), .tail = nullptr});
    }
    stream.notify_timer.reset();
    if (any) StartNotifyTimer(stream);
  }

  Loop& loop_;
  const WatchHubOptions options_;
  WatchPosition position_;

  EventRing ring_;
  WatchIndex index_;
  DeliveryRound round_;
  CatchUp catch_up_;
  std::string out_of_service_;  // not empty: why nothing can be watched here
  RightsSweep::Streams streams_;
  RightsSweep sweep_{loop_, options_.slice, streams_, position_, *this};
  WatchStreamId last_stream_id_ = 0;
  uint64_t last_serial_ = 0;
  size_t watchers_ = 0;
  size_t long_bytes_ = 0;
  size_t behind_ = 0;

  // Streams with a progress request that have watchers of the future: when those begin.
  absl::btree_set<std::pair<Revision, WatchStreamId>> progress_due_;
};

WatchHub::WatchHub(Loop& loop, storage::Store& store, WatchHubOptions options)
    : impl_(std::make_unique<Impl>(loop, store, std::move(options))) {}
WatchHub::~WatchHub() = default;

void WatchHub::OnApplied(std::vector<storage::RevisionEvents> events) { impl_->OnApplied(std::move(events)); }
void WatchHub::OnStoreReplaced(storage::Store& store) { impl_->OnStoreReplaced(store); }
void WatchHub::SetOutOfService(std::string reason) { impl_->SetOutOfService(std::move(reason)); }
void WatchHub::OnCompacted(Revision compact_revision) { impl_->OnCompacted(compact_revision); }
void WatchHub::RecheckRights() { impl_->RecheckRights(); }
WatchStreamId WatchHub::OpenStream(const Caller& caller, WatchSink* sink) {
  return impl_->OpenStream(caller, sink);
}
void WatchHub::CloseStream(WatchStreamId stream) { impl_->CloseStream(stream); }
void WatchHub::Handle(WatchStreamId stream, const etcdserverpb::WatchRequest& request) {
  impl_->Handle(stream, request);
}
void WatchHub::OnWritable(WatchStreamId stream) { impl_->OnWritable(stream); }
WatchHubStats WatchHub::stats() const { return impl_->stats(); }

}  // namespace cairn::server
