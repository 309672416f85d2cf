// One agent's part in the gossip: SWIM (Das, Gupta and Motivala, 2002) with Lifeguard (Dadgar, Phillips and
// Currey, 2018). It has no I/O, clock or thread, so a seed repeats a run exactly.
//
//   Node node({.id = "10.0.0.7:7380", .seed = seed, .first_version = wall_clock_ms}, now);
//   node.SetJoin({"10.0.0.8:7380"});
//   node.Tick(now);              // every kTickInterval
//   node.Receive(message, now);  // for each message that ParseMessage accepts
//   for (const Outgoing& outgoing : node.TakeOutgoing()) Send(outgoing);
//
// Thread safety: none.

#ifndef CAIRN_CLIENT_GOSSIP_NODE_H_
#define CAIRN_CLIENT_GOSSIP_NODE_H_

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/gossip/outbox.h"
#include "client/gossip/table.h"

namespace cairn::gossip {

struct NodeOptions {
  std::string id;
  uint64_t seed = 0;  // must differ at each start
  // If it is below the version of an earlier start, the node raises it when it hears of that one.
  uint64_t first_version = 1;
  std::string record = "";
};

// What an agent knows of the pool from its last run.
struct Remembered {
  std::vector<std::string> ids;  // some of the peers
  size_t peer_count = 0;

  bool operator==(const Remembered&) const = default;
};

class Node {
 public:
  Node(const NodeOptions& options, Millis now);
  ~Node();

  // The node contacts `join` whenever those agents are not live, and is not ready until some agent has
  // answered.
  void SetJoin(std::vector<std::string> join);
  // The node contacts these agents until it is ready and has a peer. It waits for half of their number, for
  // up to kHoldTime. Their addresses do not count, because addresses change.
  void Remember(Remembered remembered);
  // The machine has a new address. The pool learns that the old id has left.
  void Move(const std::string& id, Millis now);
  // `record` has up to kMostRecordBytes.
  void SetRecord(std::string record, Millis now);
  // Tells the pool that this agent stops. The caller goes on driving the node for kLeaveTime.
  void Leave(Millis now);

  void Tick(Millis now);
  void Receive(const Message& message, Millis now);
  std::vector<Outgoing> TakeOutgoing();

  // A long pause replaces the table, so the reference holds only until the next call of the node.
  const Table& table() const;
  // Returns the ids whose entries in the table have changed since the last call.
  std::set<std::string> TakeChanged();
  // True if the table shows the whole pool, so that a missing service does not exist.
  bool ready() const;
  // True while the node is not ready because it misses most of the remembered peers.
  bool misses_remembered() const;
  // See Isolation.
  bool hears_nobody() const;
  bool degraded() const;
  bool Holds(const Member& member) const;

 private:
  struct Run;
  enum class Source : uint8_t { kRumour, kRepair };

  void StartRun(const std::string& id, uint64_t version, std::string record);
  void AdvanceClock(Millis now);
  void Restart(const std::string& id);
  void Announce(Claim claim, bool with_record);

  void Dispatch(const Message& message);
  void MergeAll(const google::protobuf::RepeatedPtrField<Entry>& entries, const Message& message,
                Source source);
  void Merge(const Entry& entry, const std::string& sender, Source source);
  void MergeDeath(const Member& known, const Entry& entry, const std::string& sender, Source source);
  const Member* Store(const Entry& entry, const Claim& claim, const std::string& sender, bool spread);
  bool Refute(const Entry& entry);
  void CheckSender(const Message& message);
  void SendOwnEntry(const Message& to_answer, bool hello);

  void SetState(const Member& member, State state);
  void ContactMissing();
  void UpdateReady();

  balance::Random random_;
  Millis now_;
  std::vector<std::string> join_;
  Remembered remembered_;
  std::set<std::string> dropped_;  // by a long pause, and not yet taken as changed
  std::unique_ptr<Run> run_;
};

}  // namespace cairn::gossip

#endif  // CAIRN_CLIENT_GOSSIP_NODE_H_
