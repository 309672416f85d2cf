// Notices two programs that register the same id at different addresses. Each loses the instance with its
// next heartbeat and registers again, so the address keeps returning to an earlier one. A program that moves,
// and even one that moves back, does not do that.
//
// Thread safety: none. All times are the loop's.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_ID_CONFLICTS_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_ID_CONFLICTS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "server/services/registry/catalog.h"

namespace cairn::server {

class IdConflicts {
 public:
  struct Conflict {
    // Equal on all members, and for as long as the same programs take part.
    std::string Text() const;

    ServiceName name;
    std::string id;
    std::set<std::string> addresses = {};  // with their ports
    int64_t returns = 0;                   // to one of those
    int64_t generation = 0;                // of the latest move
    absl::Duration ends = {};              // unless the address changes again
  };

  // Returns the conflict if this change has revealed it.
  const Conflict* OnChanged(const InstanceChanged& change, absl::Duration now);
  // Returns the conflict whose latest move is the registration with this generation.
  const Conflict* OfGeneration(int64_t generation) const;
  std::vector<const Conflict*> All(absl::Duration now) const;

 private:
  std::map<std::string, Conflict> moves_;  // of the ids that have moved lately, by key of the record
  std::map<int64_t, const Conflict*> by_generation_;
  absl::Duration swept_at_ = -absl::InfiniteDuration();
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_ID_CONFLICTS_H_
