// The watches of all ZooKeeper connections of one member.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_WATCHES_H_
#define CAIRN_SERVER_API_ZOOKEEPER_WATCHES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/zookeeper/responses.h"

namespace cairn::zookeeper {

using ConnectionId = uint64_t;

// A connection can hold several kinds on one path, so the kinds are bits.
using WatchKinds = uint8_t;
inline constexpr WatchKinds kDataWatch = 1;  // set by exists and getData
inline constexpr WatchKinds kChildWatch = 2;
inline constexpr WatchKinds kPersistentWatch = 4;
inline constexpr WatchKinds kRecursiveWatch = 8;
inline constexpr WatchKinds kAllWatchKinds = 15;

class Watches {
 public:
  using Paths = std::set<std::string, std::less<>>;

  void Add(ConnectionId connection, std::string_view path, WatchKinds kind);
  bool Has(ConnectionId connection, std::string_view path, WatchKinds kinds) const;
  // True if any connection watches exactly this path.
  bool HasPath(std::string_view path) const;
  void Remove(ConnectionId connection, std::string_view path, WatchKinds kinds);
  void RemoveAll(ConnectionId connection);

  // Removes the one-shot watches that the event fires. Returns each connection that must hear of it, once.
  std::vector<ConnectionId> Fire(const WatchEvent& event);

  // The number of pairs of a connection and a path.
  size_t size() const { return by_path_.size(); }
  size_t paths() const { return paths_; }
  size_t connections() const { return holders_.size(); }
  // The paths that one connection watches.
  const Paths& PathsOf(ConnectionId connection) const;
  // An estimate of the memory that the watches take.
  size_t bytes() const { return bytes_; }
  // The connection whose watches take the most memory. There must be a watch.
  ConnectionId LargestHolder() const;

 private:
  using Key = std::pair<std::string_view, ConnectionId>;  // The path points into Holder::paths.
  using Index = std::map<Key, WatchKinds>;
  struct Holder {
    Paths paths;
    size_t bytes = 0;
  };

  bool IsOnlyWatchOfPath(Index::const_iterator entry) const;
  // Returns the next entry.
  Index::iterator RemoveKinds(Index::iterator entry, WatchKinds kinds);
  void FireOnPath(std::string_view path, WatchKinds kinds, std::vector<ConnectionId>* fired);

  Index by_path_;
  std::map<ConnectionId, Holder> holders_;
  size_t paths_ = 0;
  size_t recursive_ = 0;
  size_t bytes_ = 0;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_WATCHES_H_
