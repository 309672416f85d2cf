// Remembers which address has fetched which release from this member. The oldest fetch makes way for a new
// one.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_RECENT_FETCHES_H_
#define CAIRN_SERVER_SERVICES_CONFIG_RECENT_FETCHES_H_

#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "server/services/config/catalog.h"

namespace cairn::server {

class RecentFetches {
 public:
  struct Fetch {
    std::string name_space;
    ConfigIdentity identity;  // Its id is the address.
    uint64_t release = 0;
    absl::Duration at;
    bool is_person = false;
    std::vector<int64_t> rollouts = {};  // whose targets it has got
  };
  using ByAddress = std::map<std::string, std::list<Fetch>::iterator>;

  // Returns false if it ignores the fetch.
  bool Add(Fetch fetch);
  const std::map<std::string, ByAddress>& by_namespace() const { return by_namespace_; }
  // Appends the fetches that the request selects, up to its limit.
  void List(const v1::ListConfigClientsRequest& request, const ConfigCatalog& catalog, absl::Duration now,
            v1::ListConfigClientsResponse* response) const;

 private:
  std::list<Fetch> fetches_;  // oldest first
  std::map<std::string, ByAddress> by_namespace_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_RECENT_FETCHES_H_
