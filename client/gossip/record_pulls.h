// Fetches the records that did not come with their entries, and serves such requests.
//
// Thread safety: none. It borrows everything it is given.

#ifndef CAIRN_CLIENT_GOSSIP_RECORD_PULLS_H_
#define CAIRN_CLIENT_GOSSIP_RECORD_PULLS_H_

#include <cstdint>
#include <map>
#include <string>

#include "client/gossip/outbox.h"
#include "client/gossip/rumours.h"
#include "client/gossip/table.h"

namespace cairn::gossip {

class RecordPulls {
 public:
  RecordPulls(Table& table, Outbox& outbox, Rumours& rumours, balance::Random& random)
      : table_(table), outbox_(outbox), rumours_(rumours), random_(random) {}

  // Asks `source` first. With `spread`, the member's entry becomes a rumour when the record has arrived,
  // because its receivers will ask this agent for the record.
  void Want(const Member& member, const std::string& source, bool spread);
  // Starts and repeats requests.
  void Advance(Millis now);

  void OnPull(const Message& message);
  void OnPart(const Message& message, Millis now);

  bool idle() const { return waiting_.empty() && running_.empty(); }

 private:
  struct Wish {
    std::string source;
    bool spread = false;
  };
  struct Running {
    Wish wish;
    uint64_t digest = 0;
    std::string record;
    uint32_t missing_parts = 0;
    int attempts = 0;
    Millis ask_at = 0;
  };

  // Returns nullptr unless the member is live and its record is missing.
  const Member* Lacking(const std::string& id) const;
  void StartWaiting();
  void Ask(const Member& member, Running* pull);

  Table& table_;
  Outbox& outbox_;
  Rumours& rumours_;
  balance::Random& random_;
  std::map<std::string, Wish> waiting_;
  std::map<std::string, Running> running_;
  std::string last_started_;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_RECORD_PULLS_H_
