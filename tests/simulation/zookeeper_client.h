// A simulated ZooKeeper client. It speaks real frames, and pipelines its requests. Like ZooKeeper's Java
// client, it disconnects after two thirds of its timeout in silence, and takes its session and its watches to
// another member.
//
// Thread safety: none; the simulator's thread. Outlives the scheduler's run.
#ifndef CAIRN_TESTS_SIMULATION_ZOOKEEPER_CLIENT_H_
#define CAIRN_TESTS_SIMULATION_ZOOKEEPER_CLIENT_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/scheduler.h"
#include "tests/simulation/zookeeper_history.h"
#include "tests/simulation/zookeeper_link.h"

namespace cairn::sim {

class ZooKeeperClient {
 public:
  static constexpr absl::Duration kShortestTimeout = absl::Seconds(2);

  // Connects to some member. Returns null if none runs.
  using Dial = std::function<std::shared_ptr<ZooKeeperLink>(ZooKeeperLink::Receiver)>;

  ZooKeeperClient(int number, Scheduler& scheduler, Dice& dice, ZooKeeperHistory& history, Dial dial);

  void Start() { Tick(); }
  // The faults have stopped. The client keeps its session from now on, and soon only reads.
  void Finish() { healed_ = scheduler_.now(); }

  int64_t session() const { return session_; }
  absl::Duration last_answer() const { return last_answer_; }
  uint64_t requests() const { return requests_; }
  uint64_t answers() const { return answers_; }
  uint64_t locks() const { return locks_; }

 private:
  void Tick();
  void Act();
  void Misbehave();
  void Connect();
  void Disconnect();
  // Returns true if it has ended a connection that was silent for too long.
  bool GiveUpInSilence();
  void ForgetSession();

  void SendBurst();
  std::vector<ZkOperation> DrawWrite();
  ZkOperation DrawRead();
  ZkOperation Create(std::string path, zookeeper::CreateMode mode);
  ZkOperation Set(std::string path);
  std::string NewData();
  void Queue(std::vector<ZkOperation> operations);
  void Flush();

  void OnBytes(std::string_view bytes, ZkFrameTimes times);
  void OnHandshake(zookeeper::JuteReader& in, ZkFrameTimes times);
  void OnFrame(zookeeper::JuteReader& in, ZkFrameTimes times);
  void OnAnswer(const zookeeper::ReplyHeader& header, zookeeper::JuteReader& in);

  const int number_;
  Scheduler& scheduler_;
  Dice& dice_;
  ZooKeeperHistory& history_;
  const Dial dial_;
  std::optional<absl::Duration> healed_;
  absl::Duration away_until_;  // The client has no connection until then.
  absl::Duration idle_until_;  // The client only pings until then.

  int64_t session_ = 0;
  std::string password_;
  absl::Duration timeout_;
  int64_t last_zxid_ = 0;
  int32_t last_xid_ = 0;
  int32_t last_version_ = 0;  // of the counter
  bool holds_lock_ = false;
  bool closes_ = false;

  std::shared_ptr<ZooKeeperLink> link_;
  std::optional<size_t> connection_;  // the history's number, after the handshake
  std::deque<ZkRequest> unanswered_;
  std::string input_;
  std::string output_;
  absl::Duration heard_;
  absl::Duration spoke_;

  absl::Duration last_answer_;
  uint64_t values_ = 0;
  uint64_t requests_ = 0;
  uint64_t answers_ = 0;
  uint64_t locks_ = 0;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_ZOOKEEPER_CLIENT_H_
