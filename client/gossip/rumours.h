// Spreads the changes of the table. Each change is sent a limited number of times, the least sent first.
//
// Thread safety: none. It borrows everything it is given.

#ifndef CAIRN_CLIENT_GOSSIP_RUMOURS_H_
#define CAIRN_CLIENT_GOSSIP_RUMOURS_H_

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "client/gossip/outbox.h"
#include "client/gossip/table.h"

namespace cairn::gossip {

class Rumours {
 public:
  Rumours(const Table& table, Outbox& outbox, balance::Random& random)
      : table_(table), outbox_(outbox), random_(random) {}

  // Replaces an older rumour about the member.
  void Spread(const std::string& id, bool with_record, const std::string& accuser = "");
  // Fills the free room of a message with rumours.
  void AddTo(Message* message);
  // Sends rumours to a few peers if a round is due. After a quiet time, a round is due at once.
  void SendRound(Millis now);

 private:
  using Place = std::pair<int, int64_t>;  // the times sent, and then the newest first
  struct Rumour {
    std::string id;
    bool with_record = false;
    std::string accuser;
  };

  const Table& table_;
  Outbox& outbox_;
  balance::Random& random_;
  std::map<Place, Rumour> queue_;
  std::map<std::string, Place> places_;
  int64_t newest_ = 0;
  Millis next_round_ = 0;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_RUMOURS_H_
