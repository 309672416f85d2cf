// Whole members on the simulator's network, disks and clock, for scripted scenes. Nothing fails or is slow
// unless a scene says so.
//
// Thread safety: none.
#ifndef CAIRN_TESTS_UNIT_SERVER_CORE_NODE_SCENES_FIXTURE_H_
#define CAIRN_TESTS_UNIT_SERVER_CORE_NODE_SCENES_FIXTURE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "server/core/node/node.h"
#include "tests/simulation/member.h"
#include "tests/simulation/network.h"
#include "tests/simulation/scheduler.h"

namespace cairn::server {

class ScenesTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kIncarnation = 1000;  // and the id

  explicit ScenesTest(uint64_t seed) : dice_(seed) {}
  // They end while what they call is still there.
  void TearDown() override { members_.clear(); }

  // Members 1 to `founders` found a cluster together; one with another id waits for a leader.
  sim::Member& Add(uint64_t id, uint64_t founders, NodeOptions options = {}) {
    options.cluster_id = 1;
    for (uint64_t i = 1; i <= founders; ++i) {
      MemberInfo& info = options.members.emplace_back();
      info.id = raft::NodeId(i);
      info.name = "m" + std::to_string(i);
      info.peer_urls = {sim::Member::FirstUrlOf(info.id)};
    }
    options.found_cluster = id <= founders;
    options.self = raft::NodeId(id);
    options.name = "m" + std::to_string(id);
    options.incarnation = kIncarnation + id;
    members_.push_back(std::make_unique<sim::Member>(scheduler_, network_, dice_, std::move(options),
                                                     sim::DiskFaults(), /*clock_rate=*/1));
    members_.back()->on_fatal = [](const absl::Status& why) { ADD_FAILURE() << why.ToString(); };
    return *members_.back();
  }

  // One event of the simulation. False: there is none.
  virtual bool Step() { return scheduler_.RunNext(); }
  void RunFor(absl::Duration time) {
    bool over = false;
    scheduler_.After(time, [&over] { over = true; });
    while (!over) ASSERT_TRUE(Step());
  }
  bool RunUntil(const std::function<bool()>& reached, absl::Duration limit = absl::Seconds(60)) {
    const absl::Duration end = scheduler_.now() + limit;
    while (!reached()) {
      if (scheduler_.now() > end || !Step()) return false;
    }
    return true;
  }

  sim::Member* Leader() {
    for (auto& member : members_) {
      if (member->leads()) return member.get();
    }
    return nullptr;
  }
  // One that runs and does not lead.
  sim::Member& Follower(int number = 0) {
    for (auto& member : members_) {
      if (member->running() && member.get() != Leader() && number-- == 0) return *member;
    }
    ADD_FAILURE() << "no such follower";
    return *members_.front();
  }

  sim::Scheduler scheduler_;
  sim::Dice dice_;
  sim::Network network_{scheduler_, dice_};
  std::vector<std::unique_ptr<sim::Member>> members_;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_CORE_NODE_SCENES_FIXTURE_H_
