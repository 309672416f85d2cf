// Runs many gossip state machines in one thread, on virtual time and from a seed. Nothing is sealed.
// It checks the size of every datagram and the send rate of every agent.

#ifndef CAIRN_TESTS_GOSSIP_SIMULATED_POOL_H_
#define CAIRN_TESTS_GOSSIP_SIMULATED_POOL_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/gossip/node.h"
#include "common/balance/random.h"

namespace cairn::gossip {

struct Faults {
  double loss = 0;
  double duplicates = 0;
  Millis longest_delay = 2;
  std::set<std::pair<int, int>> one_way_cuts = {};  // from, to
  int partition_at = 0;                             // the agents below it reach only each other
};

class SimulatedPool {
 public:
  // No agent runs yet. Each one joins agents 0, 1 and 2.
  SimulatedPool(int size, uint64_t seed);

  static std::string IdOf(int agent);

  // `clock` is the agent's wall clock. It is the virtual time by default.
  void Start(int agent, std::optional<uint64_t> clock = std::nullopt);
  // Starts all agents within `time`, and runs until their tables agree. Returns false if they do not.
  bool StartAll(Millis time = 2 * kSecond);
  void Crash(int agent) { agents_[agent].node.reset(); }
  void Leave(int agent);
  // The running agent takes the address of `to`, which does not run.
  void Move(int agent, int to);
  // Like Start, but the agent has no `join`. It remembers all others.
  void StartWithMemory(int agent);
  // Gives the agent a message at once.
  void Send(int agent, Message message) { Deliver({agent, std::move(message)}); }
  // Datagrams wait in the agent's socket meanwhile.
  void Pause(int agent, Millis time) { agents_[agent].paused_until = now_ + time; }
  void SetRecord(int agent, std::string record);

  void Run(Millis time);
  // Returns the time that it took, or nullopt after `limit`.
  std::optional<Millis> RunUntil(Millis limit, const std::function<bool()>& done, Millis every = 100);

  // True if each running agent is ready, and has exactly the running agents alive, with their records.
  bool TablesAgree() const;
  // Counts the running agents whose entry of `subject` satisfies `test`.
  int CountSeeing(int subject, const std::function<bool(const Member&)>& test) const;
  int CountSeeing(int subject, State state) const;
  int running() const;

  bool IsRunning(int agent) const { return agents_[agent].node != nullptr; }
  const Node& node(int agent) const { return *agents_[agent].node; }
  int size() const { return static_cast<int>(agents_.size()); }
  uint64_t sent_bytes() const { return sent_bytes_; }
  balance::Random& random() { return random_; }

  Faults faults;
  // Called whenever the entry of `subject` changes in the table of `observer`.
  std::function<void(int observer, int subject, const Member& member)> on_change;

 private:
  struct Agent {
    std::unique_ptr<Node> node;
    std::string record;
    Millis paused_until = 0;
    std::vector<Message> socket;
    Millis second = 0;
    int64_t bytes_in_second = 0;
  };
  struct Flight {
    int to = 0;
    Message message;
  };

  void Step();
  void Deliver(Flight flight);
  void Flush(int agent);

  balance::Random random_;
  Millis now_ = kMinute;
  std::vector<Agent> agents_;
  std::map<std::string, int> by_id_;
  std::map<Millis, std::vector<Flight>> flights_;  // by the time of arrival
  uint64_t sent_bytes_ = 0;
};

}  // namespace cairn::gossip

#endif  // CAIRN_TESTS_GOSSIP_SIMULATED_POOL_H_
