// The messages that wait to be sent. The outbox limits the send rate by dropping messages.
//
// Thread safety: none. It borrows the table.

#ifndef CAIRN_CLIENT_GOSSIP_OUTBOX_H_
#define CAIRN_CLIENT_GOSSIP_OUTBOX_H_

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "client/gossip/limits.h"
#include "client/gossip/table.h"

namespace cairn::gossip {

struct Outgoing {
  std::string to;
  Message message;
};

// The bytes that an entry adds to a message.
inline size_t BytesOf(const Entry& entry) { return entry.ByteSizeLong() + 3; }

class Outbox {
 public:
  Outbox(const Table& table, Millis now) : table_(table), filled_at_(now) {}

  void Refill(Millis now);
  // How many full datagrams may be sent now, apart from probes.
  size_t Room() const;

  // Sets the sender and the runs. Probes have a reserve, so that a busy agent does not look dead.
  void Send(const std::string& to, uint32_t run, Message message);
  void Send(const Member& to, Message message) { Send(to.id, to.run, std::move(message)); }
  // Asks an agent whose run is unknown to say Hello.
  void Knock(const std::string& to) { Send(to, 0, Message()); }
  // Tells an agent what the table says about it, so that it can refute that.
  void TellAbout(const Member& member, uint32_t run);

  std::vector<Outgoing> Take() { return std::exchange(waiting_, {}); }

 private:
  static constexpr int64_t kRate = kMostBytesInASecond / 2;
  static constexpr int64_t kProbeReserve = 16 << 10;

  const Table& table_;
  int64_t budget_ = kRate;
  Millis filled_at_;
  std::vector<Outgoing> waiting_;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_OUTBOX_H_
