// Repairs what rumours missed. Two agents compare the hashes of their buckets and send each other the
// entries of those that differ. A new agent learns the pool in the same way.
//
// Thread safety: none. It borrows everything it is given.

#ifndef CAIRN_CLIENT_GOSSIP_REPAIRS_H_
#define CAIRN_CLIENT_GOSSIP_REPAIRS_H_

#include <cstdint>
#include <set>
#include <string>

#include "client/gossip/outbox.h"
#include "client/gossip/table.h"

namespace cairn::gossip {

class Repairs {
 public:
  Repairs(const Table& table, Outbox& outbox, balance::Random& random)
      : table_(table), outbox_(outbox), random_(random) {}

  // Does nothing if the last repair began less than a second ago.
  void Start(const std::string& peer, uint32_t run, Millis now);
  // Starts a repair if the hashes of two acks in a row differ from the table's.
  void OnAck(const Message& message, Millis now);
  // RepairAnswer explains `ready` and `established`.
  void OnRepair(const Message& message, bool ready, bool established);
  // Notes the progress. The caller merges the entries.
  void OnAnswer(const RepairAnswer& answer);

  // True once a peer has sent all that this agent lacked.
  bool has_completed() const { return has_completed_; }
  // True if that peer knew the pool.
  bool has_learnt_pool() const { return has_learnt_pool_; }
  // True if that peer was established.
  bool has_learnt_from_established() const { return has_learnt_from_established_; }

 private:
  void Ask(const std::string& peer, uint32_t run, bool in_return);

  const Table& table_;
  Outbox& outbox_;
  balance::Random& random_;
  Millis next_start_ = 0;
  int mismatches_ = 0;
  uint32_t number_ = 0;
  std::set<uint32_t> arrived_;  // the indexes of the answers to `number_`
  bool has_completed_ = false;
  bool has_learnt_pool_ = false;
  bool has_learnt_from_established_ = false;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_REPAIRS_H_
