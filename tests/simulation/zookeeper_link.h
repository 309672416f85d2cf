// A simulated TCP connection between a ZooKeeper client and the production Connection on a member.
//
// The link keeps the order of bytes. While it is faulty, it splits, delays and holds back bytes, breaks in
// the middle of a frame, and loses the news that one side has gone. Partitions do not affect it, so a client
// still reaches a member that is cut off from the others.
//
// Thread safety: none; the simulator's thread.
// Ownership:     the client, the member and the scheduled events share the link.
#ifndef CAIRN_TESTS_SIMULATION_ZOOKEEPER_LINK_H_
#define CAIRN_TESTS_SIMULATION_ZOOKEEPER_LINK_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "server/api/zookeeper/connection.h"
#include "server/api/zookeeper/link.h"
#include "tests/simulation/scheduler.h"
#include "tests/simulation/sim_loop.h"
#include "tests/simulation/zookeeper_history.h"

namespace cairn::sim {

class ZooKeeperLink final : public zookeeper::Link, public std::enable_shared_from_this<ZooKeeperLink> {
 public:
  struct World {
    Scheduler& scheduler;
    Dice& dice;
    const bool& faulty;
  };
  // The link calls neither function after Leave().
  struct Receiver {
    std::function<void(std::string_view bytes, ZkFrameTimes times)> on_bytes;
    std::function<void()> on_closed;
  };

  ZooKeeperLink(const World& world, SimLoop& loop, Receiver receiver)
      : world_(world), loop_(&loop), receiver_(std::move(receiver)) {}

  // --- For the member ---
  void Accept(zookeeper::Hub& hub);
  absl::Duration TimeSinceAck() override { return absl::ZeroDuration(); }
  // The member's process ends.
  void Abort();

  // --- For the client ---
  void Write(std::string bytes);
  // Delays all later bytes of the client.
  void Stall(absl::Duration time);
  // The member still gets the bytes that are on their way.
  void Leave();

 private:
  void Send(std::string* bytes) override;
  size_t unsent() const override { return unsent_.size(); }
  void ResumeInput() override;
  void LogIn(std::string /*token*/, absl::AnyInvocable<void(absl::StatusOr<Caller>)> done) override {
    done(Caller::Anonymous());
  }
  void Close() override;

  bool Fails(double probability) { return world_.faulty && world_.dice.Chance(probability); }
  // Moves the arrival time of one direction on, and returns the delay until then.
  absl::Duration NextDelay(absl::Duration* arrival);
  // These three skip `action` if its side has gone by then.
  void OnLoop(absl::Duration delay, absl::AnyInvocable<void()> action);
  void ToMember(absl::AnyInvocable<void()> action) { OnLoop(NextDelay(&member_arrival_), std::move(action)); }
  void ToClient(absl::AnyInvocable<void()> action);
  void Feed();
  void Transmit(std::string bytes, absl::Duration sent);

  const World world_;
  SimLoop* loop_;  // null after Abort()
  const Receiver receiver_;
  std::unique_ptr<zookeeper::Connection> connection_;
  absl::Duration member_arrival_;
  absl::Duration client_arrival_;
  std::string unread_;
  absl::Duration last_input_;
  std::string unsent_;
  absl::Duration unsent_since_;
  bool input_has_ended_ = false;
  bool closed_ = false;  // by the member
  bool left_ = false;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_ZOOKEEPER_LINK_H_
