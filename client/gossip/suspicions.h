// Decides when a suspected agent counts as dead.
//
// As in Lifeguard, each independent accuser shortens the wait. Each agent also calls the suspect itself
// before the end. So no agent believes in the death of one that it can reach.
//
// Thread safety: none. It borrows everything it is given.

#ifndef CAIRN_CLIENT_GOSSIP_SUSPICIONS_H_
#define CAIRN_CLIENT_GOSSIP_SUSPICIONS_H_

#include <map>
#include <set>
#include <string>
#include <vector>

#include "client/gossip/outbox.h"
#include "client/gossip/table.h"

namespace cairn::gossip {

class Suspicions {
 public:
  Suspicions(const Table& table, Outbox& outbox) : table_(table), outbox_(outbox) {}

  // Starts a suspicion of the member's current version, or confirms it. `accuser` may be empty.
  // Returns true if the call started the suspicion or shortened it.
  bool Accuse(const Member& member, const std::string& accuser, Millis now);
  // Another agent says that the member is dead. This counts as all confirmations.
  void NoteReportedDeath(const Member& member, Millis now);

  // Returns the members whose time is over.
  std::vector<const Member*> Tick(Millis now);

 private:
  struct Suspicion {
    uint64_t version = 0;
    Millis started = 0;
    std::set<std::string> accusers;
    bool reported_dead = false;
    int last_calls = 0;
    Millis next_step = 0;
  };

  void Schedule(Suspicion* suspicion) const;

  const Table& table_;
  Outbox& outbox_;
  std::map<std::string, Suspicion> suspicions_;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_SUSPICIONS_H_
