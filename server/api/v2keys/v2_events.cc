#include "server/api/v2keys/v2_events.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "common/check.h"
#include "proto/etcd/kv.pb.h"
#include "proto/internal/v2keys.pb.h"
#include "server/loop/ports.h"
#include "storage/tables/v2keys/v2_record.h"

namespace cairn::server {
namespace {

using storage::Revision;
using storage::RevisionEvents;
using storage::Space;

constexpr absl::Duration kHistorySlice = absl::Milliseconds(2);

// The value of a record that a put wrote.
template <typename Message>
Message RecordOf(const storage::Event& event) {
  mvccpb::Event parsed;
  Message message;
  CAIRN_CHECK(parsed.ParseFromString(*event.wire) && message.ParseFromString(parsed.kv().value()))
      << "a record of v2 keys does not parse";
  return message;
}

V2Event EventOf(Revision revision, std::string action, std::string path, bool dir,
                const storage::Event* change) {
  V2Event event;
  event.revision = revision;
  event.action = std::move(action);
  event.path = std::move(path);
  event.dir = dir;
  event.previous_dir = dir;
  event.is_delete = change == nullptr || change->is_delete;
  if (change != nullptr) {
    event.wire = change->wire;
    event.previous = change->previous;
  }
  return event;
}

using FoundChange = std::optional<storage::Event>;

FoundChange FindChange(const RevisionEvents& revision, Space space, std::string_view key) {
  FoundChange found;
  revision.ForEach(space, [&](const storage::Event& event) {
    if (!found.has_value() && event.key == key) found = event;
  });
  return found;
}

std::optional<V2Event> EventOfChange(const RevisionEvents& revision, const internal::V2Change& change) {
  if (change.silent()) return std::nullopt;
  const FoundChange found = change.dir()
                                ? FindChange(revision, Space::kSystem, storage::V2DirectoryKey(change.path()))
                                : FindChange(revision, Space::kEtcd, change.path());
  // A time to live has run out of which v3 had freed the key.
  if (!found && !change.dir()) return std::nullopt;
  V2Event event =
      EventOf(revision.revision, change.action(), change.path(), change.dir(), found ? &*found : nullptr);
  const FoundChange ttl = FindChange(revision, Space::kSystem, storage::V2TtlKey(change.path()));
  const FoundChange& mark = change.dir() ? found : ttl;
  if (mark) event.previous_mark = mark->previous;
  // A directory in place of a file.
  const FoundChange file = change.dir() ? FindChange(revision, Space::kEtcd, change.path()) : std::nullopt;
  if (file) {
    event.previous_dir = false;
    event.previous = file->previous;
    event.previous_mark = ttl ? ttl->previous : storage::EventPosition();
  }
  if (mark && !mark->is_delete) event.expires_ms = RecordOf<internal::V2Mark>(*mark).expires_ms();
  return event;
}

// Whether a name between `above` and the node at `path` is hidden.
bool IsHiddenBelow(std::string_view above, std::string_view path) {
  const size_t begin = above == "/" ? 0 : above.size();
  return path.substr(begin).find("/_") != std::string_view::npos;
}

bool Concerns(const V2Event& event, const std::string& path, bool recursive) {
  if (event.path == path) return true;
  if (event.dir && event.is_delete && path.starts_with(storage::BelowV2Path(event.path))) return true;
  return recursive && event.path.starts_with(storage::BelowV2Path(path)) && !IsHiddenBelow(path, event.path);
}

size_t BytesOf(const V2Event& event) {
  return sizeof event + event.path.size() + (event.wire == nullptr ? 0 : event.wire->size());
}

// Visits the events of one revision in order. Returns false if some cannot be read.
bool VisitV2Events(const RevisionEvents& revision, absl::FunctionRef<void(V2Event)> visit) {
  if (const FoundChange record = FindChange(revision, Space::kSystem, storage::V2ChangeKey())) {
    std::optional<V2Event> event = EventOfChange(revision, RecordOf<internal::V2Change>(*record));
    if (event) visit(*std::move(event));
    return true;
  }
  return revision.ForEach(Space::kEtcd, [&](const storage::Event& event) {
    if (event.key == "/" || !storage::IsV2Path(event.key)) return;
    visit(EventOf(revision.revision, event.is_delete ? "delete" : "set", std::string(event.key), false,
                  &event));
  });
}

}  // namespace

V2Events::V2Events(Kernel& kernel, const Caller& caller) : kernel_(kernel), caller_(caller) {
  kernel_.AddSystemListener(caller_, this);
  BeginHistory();
}

V2Events::~V2Events() { kernel_.RemoveSystemListener(this); }

bool V2Events::Visit(const std::string& path, bool recursive, Revision from,
                     const std::function<bool(const V2Event&)>& visit) const {
  if (from < known_from_) return false;
  for (const V2Event& event : events_) {
    if (event.revision >= from && Concerns(event, path, recursive) && !visit(event)) break;
  }
  return true;
}

std::shared_ptr<void> V2Events::Add(const std::string& path, bool recursive, Watcher* watcher) {
  const auto place = watchers_.emplace(path, Entry{.recursive = recursive, .watcher = watcher});
  return {watcher, [this, place](void*) { watchers_.erase(place); }};
}

// --- Following what is applied ---

void V2Events::OnApplied(std::span<const RevisionEvents> events) {
  for (const RevisionEvents& revision : events) {
    VisitV2Events(revision, [this](V2Event event) {
      if (event.action == "expire") ++expired_;
      if (!watchers_.empty()) Notify(event);
      Keep(std::move(event));
    });
  }
}

void V2Events::Keep(V2Event event) {
  bytes_ += BytesOf(event);
  events_.push_back(std::move(event));
  Trim();
}

void V2Events::Trim() {
  while (events_.size() > kMaxEvents || (bytes_ > kMaxBytes && !events_.empty())) {
    bytes_ -= BytesOf(events_.front());
    known_from_ = Revision(events_.front().revision.value() + 1);
    events_.pop_front();
  }
}

void V2Events::Notify(const V2Event& event) {
  // First all, then to each: a watcher that is told may end.
  std::vector<Watcher*> concerned;
  const auto collect = [&concerned](auto from, auto to, bool recursive_only) {
    for (; from != to; ++from) {
      if (from->second.recursive || !recursive_only) concerned.push_back(from->second.watcher);
    }
  };
  const auto [begin, end] = watchers_.equal_range(event.path);
  collect(begin, end, false);
  for (std::string_view above = event.path; above != "/";) {
    above = storage::ParentOfV2Path(above);
    if (IsHiddenBelow(above, event.path)) break;
    const auto [first, last] = watchers_.equal_range(above);
    collect(first, last, true);
  }
  if (event.dir && event.is_delete) {
    std::string below = storage::BelowV2Path(event.path);
    const auto first = watchers_.lower_bound(below);
    ++below.back();  // the first path that does not begin with it
    collect(first, watchers_.lower_bound(below), false);
  }
  std::string text;
  for (Watcher* watcher : concerned) watcher->OnEvent(event, &text);
}

void V2Events::ClearWatchers() {
  std::vector<Watcher*> all;
  for (const auto& [path, entry] : watchers_) all.push_back(entry.watcher);
  for (Watcher* watcher : all) watcher->OnCleared();
}

void V2Events::OnStateLeaving() {
  reading_ = 0;
  history_.clear();
  events_.clear();  // positions of the store that goes
  bytes_ = 0;
  ClearWatchers();
}

void V2Events::OnStateReplaced() { BeginHistory(); }

void V2Events::SetOutOfService(std::string_view reason) {
  in_service_ = reason.empty();
  if (!in_service_) ClearWatchers();
}

// --- What there was before ---

void V2Events::BeginHistory() {
  const storage::StoreStatus& store = kernel_.store_status();
  history_end_ = store.revision();
  known_from_ = Revision(history_end_.value() + 1);
  const int64_t oldest = store.compact_revision().value() + 1;
  history_from_ = Revision(std::max(oldest, history_end_.value() - static_cast<int64_t>(kMaxEvents)));
  history_next_ = std::max(history_from_, Revision(2));  // 1 is that of an empty store
  history_.clear();
  history_bytes_ = 0;
  if (history_next_ > history_end_) {
    known_from_ = history_from_;
    return;
  }
  reading_ = ++readings_;
  kernel_.loop().Post(lifetime_.Guard([this, reading = reading_] { ReadHistory(reading); }));
}

void V2Events::ReadHistory(uint64_t reading) {
  if (reading != reading_) return;
  const std::function<void()> go_on = lifetime_.Guard([this, reading] { ReadHistory(reading); });
  const absl::StatusOr<Revision> next = kernel_.ScanEvents(
      caller_, history_next_, history_end_, kHistorySlice,
      [this](RevisionEvents&& revision) {
        const bool is_whole = VisitV2Events(revision, [this](V2Event event) {
          history_bytes_ += BytesOf(event);
          history_.push_back(std::move(event));
          while (history_.size() > kMaxEvents || (history_bytes_ > kMaxBytes && !history_.empty())) {
            history_bytes_ -= BytesOf(history_.front());
            history_from_ = std::max(history_from_, history_.front().revision + 1);
            history_.pop_front();
          }
        });
        if (!is_whole) history_from_ = revision.revision + 1;
        return true;
      },
      go_on);
  if (absl::IsUnavailable(next.status())) return;  // it calls back
  if (!next.ok()) {
    reading_ = 0;  // compacted meanwhile, or damaged: it is known from now on only
    history_.clear();
    return;
  }
  history_next_ = *next;
  if (history_next_ <= history_end_) return kernel_.loop().Post(go_on);
  reading_ = 0;
  // Unless more than it keeps has come since.
  if (known_from_.value() == history_end_.value() + 1) {
    bytes_ += history_bytes_;
    events_.insert(events_.begin(), std::make_move_iterator(history_.begin()),
                   std::make_move_iterator(history_.end()));
    known_from_ = history_from_;
    Trim();
  }
  history_.clear();
}

}  // namespace cairn::server
