#include "server/api/zookeeper/watches.h"

#include <algorithm>

#include "common/zookeeper/paths.h"

namespace cairn::zookeeper {
namespace {

// The two tree nodes of a watch, without its path.
constexpr size_t kWatchOverheadBytes = 160;

WatchKinds KindsFiredBy(EventType type) {
  if (type == EventType::kChildrenChanged) return kChildWatch | kPersistentWatch;
  return type == EventType::kDeleted ? kAllWatchKinds : kDataWatch | kPersistentWatch | kRecursiveWatch;
}

}  // namespace

void Watches::Add(ConnectionId connection, std::string_view path, WatchKinds kind) {
  Holder& holder = holders_[connection];
  const auto [stored, is_new] = holder.paths.emplace(path);
  if (is_new) {
    holder.bytes += kWatchOverheadBytes + path.size();
    bytes_ += kWatchOverheadBytes + path.size();
  }
  const auto entry = by_path_.try_emplace({*stored, connection}).first;
  if (is_new && IsOnlyWatchOfPath(entry)) ++paths_;
  WatchKinds& kinds = entry->second;
  if ((kind & ~kinds & kRecursiveWatch) != 0) ++recursive_;
  kinds |= kind;
}

bool Watches::Has(ConnectionId connection, std::string_view path, WatchKinds kinds) const {
  const auto entry = by_path_.find({path, connection});
  return entry != by_path_.end() && (entry->second & kinds) != 0;
}

bool Watches::HasPath(std::string_view path) const {
  const auto entry = by_path_.lower_bound({path, 0});
  return entry != by_path_.end() && entry->first.first == path;
}

void Watches::Remove(ConnectionId connection, std::string_view path, WatchKinds kinds) {
  if (const auto entry = by_path_.find({path, connection}); entry != by_path_.end())
    RemoveKinds(entry, kinds);
}

void Watches::RemoveAll(ConnectionId connection) {
  for (auto holder = holders_.find(connection); holder != holders_.end(); holder = holders_.find(connection))
    Remove(connection, *holder->second.paths.begin(), kAllWatchKinds);
}

const Watches::Paths& Watches::PathsOf(ConnectionId connection) const {
  static const Paths kNone;
  const auto holder = holders_.find(connection);
  return holder == holders_.end() ? kNone : holder->second.paths;
}

bool Watches::IsOnlyWatchOfPath(Index::const_iterator entry) const {
  const std::string_view path = entry->first.first;
  return (entry == by_path_.begin() || std::prev(entry)->first.first != path) &&
         (std::next(entry) == by_path_.end() || std::next(entry)->first.first != path);
}

Watches::Index::iterator Watches::RemoveKinds(Index::iterator entry, WatchKinds kinds) {
  if ((entry->second & kinds & kRecursiveWatch) != 0) --recursive_;
  entry->second &= static_cast<WatchKinds>(~kinds);
  if (entry->second != 0) return std::next(entry);
  const auto holder = holders_.find(entry->first.second);
  const auto path = holder->second.paths.find(entry->first.first);
  holder->second.bytes -= kWatchOverheadBytes + path->size();
  bytes_ -= kWatchOverheadBytes + path->size();
  if (IsOnlyWatchOfPath(entry)) --paths_;
  const auto next = by_path_.erase(entry);
  holder->second.paths.erase(path);
  if (holder->second.paths.empty()) holders_.erase(holder);
  return next;
}

void Watches::FireOnPath(std::string_view path, WatchKinds kinds, std::vector<ConnectionId>* fired) {
  for (auto entry = by_path_.lower_bound({path, 0}); entry != by_path_.end() && entry->first.first == path;) {
    if ((entry->second & kinds) != 0) fired->push_back(entry->first.second);
    entry = RemoveKinds(entry, kinds & (kDataWatch | kChildWatch));
  }
}

std::vector<ConnectionId> Watches::Fire(const WatchEvent& event) {
  std::vector<ConnectionId> fired;
  FireOnPath(event.path, KindsFiredBy(event.type), &fired);
  if (recursive_ == 0 || event.type == EventType::kChildrenChanged) return fired;
  for (std::string_view above = event.path; above != kRootPath;) {
    above = ParentOf(above);
    FireOnPath(above, kRecursiveWatch, &fired);
  }
  std::ranges::sort(fired);
  fired.erase(std::ranges::unique(fired).begin(), fired.end());
  return fired;
}

ConnectionId Watches::LargestHolder() const {
  return std::ranges::max_element(holders_, {}, [](const auto& one) { return one.second.bytes; })->first;
}

}  // namespace cairn::zookeeper
