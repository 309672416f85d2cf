// Limits the sessions that an address opens without a login. ZooKeeper's protocol opens the session first, so
// a stranger could otherwise fill the log of a closed cluster.
//
// A session holds a place until it logs in, also if its connection ends sooner. If the address has no place
// left, a new session takes the oldest place, but only one that has been held for ten seconds.
//
// Thread safety: none.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_STRANGERS_H_
#define CAIRN_SERVER_API_ZOOKEEPER_STRANGERS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "server/api/zookeeper/watches.h"

namespace cairn::zookeeper {

class Strangers {
 public:
  static constexpr size_t kPlacesPerAddress = 60;
  static constexpr absl::Duration kSafeTime = absl::Seconds(10);

  struct Taken {
    uint64_t place = 0;          // 0: the address has no place left
    ConnectionId displaced = 0;  // This connection has lost its place, and must be closed if it is open.
  };

  explicit Strangers(absl::Duration login_timeout) : time_of_place_(std::max(login_timeout, kSafeTime)) {}

  Taken Take(const std::string& address, ConnectionId connection, absl::Duration now) {
    while (!places_.empty() && places_.begin()->second.since + time_of_place_ <= now)
      Release(places_.begin()->first);
    Taken taken;
    if (const std::set<uint64_t>& held = of_address_[address]; held.size() >= kPlacesPerAddress) {
      const Place& oldest = places_.at(*held.begin());
      if (now - oldest.since < kSafeTime) return taken;
      taken.displaced = oldest.connection;
      Release(*held.begin());
    }
    taken.place = ++last_;
    of_address_[address].insert(taken.place);
    places_.emplace(taken.place, Place{address, connection, now});
    return taken;
  }

  // A login gives the place back at once.
  void Release(uint64_t number) {
    const auto place = places_.find(number);
    if (place == places_.end()) return;
    const auto held = of_address_.find(place->second.address);
    held->second.erase(number);
    if (held->second.empty()) of_address_.erase(held);
    places_.erase(place);
  }

 private:
  struct Place {
    std::string address;
    ConnectionId connection;
    absl::Duration since;
  };

  const absl::Duration time_of_place_;
  std::map<uint64_t, Place> places_;
  std::map<std::string, std::set<uint64_t>> of_address_;
  uint64_t last_ = 0;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_STRANGERS_H_
