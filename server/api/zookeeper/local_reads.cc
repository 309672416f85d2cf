// Connection: the requests that this member answers from its own state.

#include <algorithm>
#include <set>
#include <span>
#include <vector>

#include "common/zookeeper/paths.h"
#include "server/api/zookeeper/connection.h"
#include "storage/tables/zookeeper/node_reads.h"
#include "storage/tables/zookeeper/records.h"

namespace cairn::zookeeper {
namespace {

// A loaded value can leave the cache again before the read. The last try therefore reads the disk itself.
constexpr int kMaxReadDiskWaits = 3;
constexpr size_t kMaxMultiReadParts = 10'000;
constexpr size_t kMaxMultiReadBytes = 16 << 20;
// Each part copies its node, also if the answer is short.
constexpr size_t kMaxMultiReadNodeBytes = 256 << 20;

// The visit of a key takes about as long as the copy of so many bytes.
constexpr size_t kBytesPerVisit = 1024;

// A setWatches is restored in slices, with other work of the loop in between.
constexpr size_t kWatchesPerSlice = 1'000;

// Counts the bytes of the values that are read, and the keys that are visited.
class MeteredReader final : public storage::TableReader {
 public:
  explicit MeteredReader(storage::TableReader& tables) : tables_(tables) {}

  size_t bytes() const { return bytes_; }

  std::optional<storage::TableValue> Get(storage::Space space, std::string_view key) override {
    std::optional<storage::TableValue> value = tables_.Get(space, key);
    if (value.has_value()) bytes_ += value->bytes->size();
    return value;
  }
  void VisitKeysFrom(storage::Space space, std::string_view prefix, std::string_view from,
                     const std::function<bool(std::string_view key)>& visit) override {
    tables_.VisitKeysFrom(space, prefix, from, [&](std::string_view key) {
      bytes_ += kBytesPerVisit;
      return visit(key);
    });
  }
  uint64_t CountKeys(storage::Space space, std::string_view prefix) override {
    return tables_.CountKeys(space, prefix);
  }
  std::vector<std::string> KeysOfLease(int64_t lease) override { return tables_.KeysOfLease(lease); }

 private:
  storage::TableReader& tables_;
  size_t bytes_ = 0;
};

WatchKinds KindsOfWatcherType(int32_t type) {
  switch (static_cast<WatcherType>(type)) {
    case WatcherType::kChildren:
      return kChildWatch;
    case WatcherType::kData:
      return kDataWatch;
    case WatcherType::kAny:
      return kAllWatchKinds;
    case WatcherType::kPersistent:
      return kPersistentWatch;
    case WatcherType::kRecursive:
      return kRecursiveWatch;
  }
  return 0;
}

// What becomes of a one-shot watch that a client sets again: either it has missed an event, or it goes on.
struct RestoredWatch {
  std::string_view path;
  WatchKinds kind = kDataWatch;
  std::optional<EventType> missed = std::nullopt;
  bool may_read = true;
};

// Returns the paths from number `first` on, counted through all lists. Returns nullopt behind the last path.
std::optional<WatchLists> SliceOfWatches(const WatchLists& all, size_t first) {
  WatchLists slice;
  slice.zxid = all.zxid;
  size_t room = kWatchesPerSlice;
  for (const auto list : {&WatchLists::data, &WatchLists::exists, &WatchLists::children,
                          &WatchLists::persistent, &WatchLists::recursive}) {
    const std::span<const std::string_view> paths = all.*list;
    const size_t skipped = std::min(first, paths.size());
    const auto taken = paths.subspan(skipped, std::min(room, paths.size() - skipped));
    (slice.*list).assign(taken.begin(), taken.end());
    first -= skipped;
    room -= taken.size();
  }
  if (room == kWatchesPerSlice) return std::nullopt;
  return slice;
}

std::vector<RestoredWatch> RestoreWatches(storage::TableReader& tables, const WatchLists& lists,
                                          const Asker& asker,
                                          absl::FunctionRef<bool(std::string_view, WatchKinds)> may_watch) {
  std::vector<RestoredWatch> restored;
  // `change` names the missed event of a node that exists.
  const auto restore = [&](const std::vector<std::string_view>& paths, WatchKinds kind, bool existed,
                           auto change) {
    // A slice can name one large node in every path.
    std::set<std::string_view> seen;
    for (const std::string_view path : paths) {
      if (!may_watch(path, kind) || !seen.insert(path).second) continue;
      RestoredWatch& watch = restored.emplace_back(RestoredWatch{path, kind});
      const std::optional<NodeRecord> node = FindNode(tables, path);
      if (!node.has_value() && existed) watch.missed = EventType::kDeleted;
      if (!node.has_value()) continue;
      watch.missed = change(path, *node);
      watch.may_read = AclAllows(node->acl(), kMayRead, asker);
    }
  };
  const auto if_later = [&lists](int64_t zxid, EventType type) {
    return zxid > lists.zxid ? std::optional(type) : std::nullopt;
  };
  restore(lists.data, kDataWatch, /*existed=*/true, [&](std::string_view /*path*/, const NodeRecord& node) {
    return if_later(node.mzxid(), EventType::kDataChanged);
  });
  restore(lists.exists, kDataWatch, /*existed=*/false,
          [](std::string_view /*path*/, const NodeRecord& /*node*/) { return EventType::kCreated; });
  restore(lists.children, kChildWatch, /*existed=*/true, [&](std::string_view path, const NodeRecord& node) {
    return if_later(FindChildren(tables, path, node).pzxid(), EventType::kChildrenChanged);
  });
  return restored;
}

}  // namespace

bool Connection::ReadState(absl::FunctionRef<void(storage::TableReader&)> read) {
  std::function<void()> wake;
  if (first_.disk_waits < kMaxReadDiskWaits) {
    wake = lifetime_.Guard([this] {
      waiting_ = false;
      Wake();
    });
  }
  const absl::Status status = kernel().ReadTables(hub_.dependencies().member, read, std::move(wake));
  if (absl::IsUnavailable(status)) {
    ++first_.disk_waits;
    waiting_ = true;
  } else if (!status.ok()) {
    Drop(std::string(status.message()));
  }
  return status.ok();
}

std::optional<Code> Connection::AnswerByRead(
    int32_t xid, absl::FunctionRef<Code(storage::TableReader&, JuteWriter&)> read) {
  const size_t before = output_.size();
  Reply reply(xid, &output_);
  Code code = Code::kOk;
  if (!ReadState([&](storage::TableReader& tables) { code = read(tables, reply.body()); })) {
    output_.resize(before);
    return std::nullopt;
  }
  reply.Finish(hub_.zxid(), code);
  access_.ChargeAnswer(output_.size() - before);
  Consume();
  return code;
}

void Connection::ReadOne(const Request& request) {
  const std::optional<Code> code =
      AnswerByRead(request.xid, [&](storage::TableReader& tables, JuteWriter& body) {
        return ReadNode(tables, request.operation, access_.asker(), body);
      });
  if (code.has_value()) WatchAfterRead(request.operation, *code);
}

// ZooKeeper ignores the watch flags of the parts.
void Connection::ReadMany(const Request& request) {
  const std::optional<Code> result =
      AnswerByRead(request.xid, [&](storage::TableReader& tables, JuteWriter& body) {
        if (request.parts.size() > kMaxMultiReadParts) return Code::kBadArguments;
        const size_t begin = body.size();
        MeteredReader metered(tables);
        for (const Operation& part : request.parts) {
          if (body.size() - begin > kMaxMultiReadBytes || metered.bytes() > kMaxMultiReadNodeBytes)
            return Code::kBadArguments;
          const size_t before = body.size();
          WriteMultiHeader({.op = part.op}, body);
          const Code code = ReadNode(metered, part, access_.asker(), body);
          if (code == Code::kOk) continue;
          body.Truncate(before);
          WriteMultiError(code, body);
        }
        WriteMultiHeader(kEndOfMulti, body);
        return Code::kOk;
      });
  if (result != Code::kBadArguments) return;
  hub_.LogLimit(access_.peer().address, session_.id,
                "a multiRead has over 10,000 operations, or reads too many bytes: split it");
}

void Connection::ListEphemerals(const Request& request) {
  AnswerByRead(request.xid, [&](storage::TableReader& tables, JuteWriter& body) {
    std::vector<std::string> paths =
        EphemeralsOf(tables, session_.lease.has_value() ? session_.lease->id().value() : 0);
    std::erase_if(paths, [&](const std::string& path) {
      return !path.starts_with(request.operation.path) || !access_.readable().Node(path);
    });
    body.Strings(paths);
    return Code::kOk;
  });
}

void Connection::AnswerSync(const Request& request) {
  if (!first_.synced) return Sync();
  Reply reply(request.xid, &output_);
  reply.body().String(request.operation.path);
  reply.Finish(hub_.zxid(), Code::kOk);
  Consume();
}

void Connection::TellIdentities(int32_t xid) {
  Reply reply(xid, &output_);
  reply.body().Int(access_.identities().size());
  for (const Identity& identity : access_.identities()) {
    const std::string_view id = identity.id();
    reply.body().String(identity.scheme());
    reply.body().String(identity.scheme() == kDigestScheme ? id.substr(0, id.find(':')) : id);
  }
  reply.Finish(hub_.zxid(), Code::kOk);
  Consume();
}

void Connection::WatchAfterRead(const Operation& read, Code code) {
  if (!read.watch || !(code == Code::kOk || (code == Code::kNoNode && read.op == Op::kExists))) return;
  const bool lists = read.op == Op::kGetChildren || read.op == Op::kGetChildren2;
  Watch(read.path, lists ? kChildWatch : kDataWatch);
}

void Connection::SetWatches(const Request& request) {
  const std::optional<WatchLists> slice = SliceOfWatches(request.watches, first_.restored_watches);
  if (!slice.has_value()) return Answer(request.xid, Code::kOk);
  const WatchLists& lists = *slice;
  // The client sends all its watches at once, so a path beyond the grants is left out and not refused.
  const auto may_watch = [this](std::string_view path, WatchKinds kind) {
    return access_.MayWatch(path, kind);
  };
  std::vector<RestoredWatch> restored;
  if (!ReadState([&](storage::TableReader& tables) {
        restored = RestoreWatches(tables, lists, access_.asker(), may_watch);
      }))
    return;
  for (const RestoredWatch& watch : restored) {
    if (!watch.missed.has_value()) {
      Watch(watch.path, watch.kind);
    } else if (watch.may_read) {
      Notify({*watch.missed, watch.path}, hub_.zxid());
    }
  }
  const auto add = [this](std::string_view path, WatchKinds kind) {
    if (access_.MayWatch(path, kind)) Watch(path, kind);
  };
  for (const std::string_view path : lists.persistent) add(path, kPersistentWatch);
  for (const std::string_view path : lists.recursive) add(path, kRecursiveWatch);
  first_.restored_watches += kWatchesPerSlice;
  if (!SliceOfWatches(request.watches, first_.restored_watches).has_value()) Answer(request.xid, Code::kOk);
}

void Connection::AddWatch(const Request& request) {
  const auto mode = static_cast<AddWatchMode>(request.operation.watch_kind);
  if (mode != AddWatchMode::kPersistent && mode != AddWatchMode::kRecursive)
    return Answer(request.xid, Code::kBadArguments);
  Reply reply(request.xid, &output_);
  reply.body().Int(0);
  reply.Finish(hub_.zxid(), Code::kOk);
  Consume();
  Watch(request.operation.path, mode == AddWatchMode::kRecursive ? kRecursiveWatch : kPersistentWatch);
}

// Handles checkWatches and removeWatches.
void Connection::RemoveWatches(const Request& request) {
  const Operation& operation = request.operation;
  const WatchKinds kinds = KindsOfWatcherType(operation.watch_kind);
  const bool found = hub_.watches().Has(id_, operation.path, kinds);
  if (operation.op == Op::kRemoveWatches) hub_.watches().Remove(id_, operation.path, kinds);
  Answer(request.xid, found ? Code::kOk : Code::kNoWatcher);
}

}  // namespace cairn::zookeeper
