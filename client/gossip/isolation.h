// Notices that this agent may be the one that is cut off: nobody answers, or most peers failed at once.
// The agent then keeps serving the instances of the lost peers for a while.
//
// Thread safety: none.

#ifndef CAIRN_CLIENT_GOSSIP_ISOLATION_H_
#define CAIRN_CLIENT_GOSSIP_ISOLATION_H_

#include <optional>

#include "client/gossip/table.h"

namespace cairn::gossip {

class Isolation {
 public:
  explicit Isolation(Millis now) : heard_at_(now) {}

  void NoteHeard(Millis now) { heard_at_ = now; }
  bool HearsNobody(Millis now) const;
  // Reads the whole table, so it is called only when a member was lost and once a second afterwards.
  void Update(const Table& table, Millis now);
  // True if Update has something to do although the table has not changed.
  bool NeedsUpdate(Millis now) const;

  bool degraded() const { return degraded_; }
  // True if the member is lost, and its instances may still be served as they were.
  bool Holds(const Member& member) const;

 private:
  Millis heard_at_;
  std::optional<Millis> cut_off_at_;
  bool degraded_ = false;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_ISOLATION_H_
