// SWIM's failure detector, with Lifeguard's local health: an agent that misses answers probes more slowly.
//
// Thread safety: none. It borrows everything it is given.

#ifndef CAIRN_CLIENT_GOSSIP_PROBER_H_
#define CAIRN_CLIENT_GOSSIP_PROBER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "client/gossip/outbox.h"
#include "client/gossip/rumours.h"
#include "client/gossip/table.h"

namespace cairn::gossip {

class Prober {
 public:
  Prober(Table& table, Outbox& outbox, Rumours& rumours, balance::Random& random, Millis now);

  // Returns the member whose probe has just failed, or nullptr.
  const Member* Tick(Millis now);
  // Gives up the running probe. This agent was paused, so a missing answer says nothing about the peer.
  void AbandonProbe() { probe_.reset(); }
  // Others suspected this agent, so it may be the slow one.
  void NoteRefutation() { AddSlowness(1); }

  void OnPing(const Message& message);
  void OnPingFor(const Message& message, Millis now);
  void OnAck(const Ack& ack);
  void OnNack(const Nack& nack);

 private:
  struct Probe {
    std::string target;
    uint64_t version = 0;
    uint32_t number = 0;
    std::optional<Millis> ask_others_at;
    int missing_nacks = 0;
  };
  struct Relay {
    std::string asker;
    uint32_t asker_run = 0;
    uint32_t asker_number = 0;
    Millis started = 0;
    bool nacked = false;
  };

  const Member* EndProbe(const Probe& probe);
  void AskOthers(Probe* probe);
  void SendPing(const std::string& target, uint32_t run, uint32_t number);
  void TickRelays(Millis now);
  void AddSlowness(int change);
  uint32_t NextNumber();

  Table& table_;
  Outbox& outbox_;
  Rumours& rumours_;
  balance::Random& random_;
  Millis next_probe_;
  std::optional<Probe> probe_;
  std::map<uint32_t, Relay> relays_;  // by the number of this agent's ping
  uint32_t number_ = 0;
  int slowness_ = 0;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_PROBER_H_
