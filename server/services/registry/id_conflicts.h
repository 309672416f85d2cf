// Notices programs that register the same id. Each one finds with its next heartbeat that it was replaced,
// and registers again. A program that moves leaves nobody behind who sends such heartbeats.
//
// A member knows only the conflicts of the programs that call it.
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
    // Returns the warning. Its text changes only when another program joins the conflict.
    std::string Text() const;

    ServiceName name;
    std::string id;
    std::set<std::string> addresses = {};  // with their ports
    int64_t losses = 0;                    // how often a live program has lost the id
    int64_t lost_to = 0;                   // the generation of the latest winner
    int64_t generation = 0;                // of the latest registration
    absl::Duration longest_ttl = {};
    absl::Duration ends = {};  // unless a program loses the id again
  };

  // A heartbeat has named an earlier generation of `current`. Returns the conflict if this has revealed it.
  const Conflict* OnOutdatedHeartbeat(const v1::Instance& current, absl::Duration now);
  void OnChanged(const InstanceChanged& change, absl::Duration now);

  bool empty() const { return suspects_.empty(); }
  // Returns the conflict whose latest registration has this generation.
  const Conflict* OfGeneration(int64_t generation) const;
  std::vector<const Conflict*> All(absl::Duration now) const;

 private:
  void NoteRegistration(const v1::Instance& instance, Conflict& conflict, absl::Duration now);

  std::map<std::string, Conflict> suspects_;  // by key of the record
  std::map<int64_t, const Conflict*> by_generation_;
  absl::Duration swept_at_ = -absl::InfiniteDuration();
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_ID_CONFLICTS_H_
