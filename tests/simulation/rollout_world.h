// Three members with the production service for configurations, and a platform whose programs follow the
// children of one configuration. Scripts make things happen there, in whole seconds. The rollout starts at
// second 0.
#ifndef CAIRN_TESTS_SIMULATION_ROLLOUT_WORLD_H_
#define CAIRN_TESTS_SIMULATION_ROLLOUT_WORLD_H_

#include <coroutine>
#include <cstdlib>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "proto/cairn/v1/config.pb.h"
#include "server/services/config/instance_health.h"
#include "tests/simulation/judge.h"
#include "tests/simulation/rollout_metrics.h"

namespace cairn::sim {

// A coroutine that starts at once, and that the world owns while it sleeps.
struct RolloutScript {
  struct promise_type {  // NOLINT(readability-identifier-naming)
    static RolloutScript get_return_object() { return {}; }
    static std::suspend_never initial_suspend() { return {}; }
    static std::suspend_never final_suspend() noexcept { return {}; }
    static void return_void() {}
    static void unhandled_exception() { std::abort(); }
  };
};

class RolloutWorld {
 public:
  // ECS restarts a program under a new id, the others under its own, and nothing does on a bare host.
  enum class Platform : uint8_t { kDeployment, kStatefulSet, kSystemd, kEcs, kBare };
  struct Connection;
  struct Run {
    std::string id;
    int space = 0, slot = 0;  // The slot is the replica that it fills, or -1 for a job.
    int restarts = 0, serial = 0;
    std::set<std::string> troubles = {"boot"};  // Any of them makes it unhealthy.
    bool is_alive = true, has_release = false, began_on_release = false, rejects = false,
         needs_restart = false;
    std::optional<int> hangs_since = {};
    double failing_share = 0;  // of its requests
    std::string version = {}, reported = {};
    int64_t revision = 0;
    int connects_at = 0;
    std::shared_ptr<Connection> connection = {};
  };
  using Reaction = std::function<void(RolloutWorld&, Run&)>;
  struct Setup {
    std::vector<Platform> platforms;
    Reaction release = nullptr;  // what the release does to a run
    bool has_pods = true, is_repair = false;
    bool fetches = false;     // The programs use Spring's own client, and are refreshed once a minute.
    bool has_metric = false;  // At most 5 % of each program's requests may fail.
  };
  struct Sleep {
    static bool await_ready() { return false; }
    void await_suspend(std::coroutine_handle<> script) const {
      world.agenda_.emplace(world.now_ + seconds, script);
    }
    static void await_resume() {}

    RolloutWorld& world;
    int seconds;
  };

  RolloutWorld(uint64_t seed, Setup setup);
  ~RolloutWorld();

  // Returns the rollout when it has ended, or after almost three hours.
  v1::Rollout Play();
  v1::Rollout Status();

  int now() const { return now_; }
  int Between(int least, int most) {
    return least + static_cast<int>(dice_.Below(static_cast<uint64_t>(most - least) + 1));
  }
  Sleep For(int seconds) { return {*this, std::max(seconds, 0)}; }
  Sleep UntilSomeTime() { return For(Between(-20, 3 * bake - 10) - now_); }
  // Returns that share of the living replicas and at least one, in random order.
  std::vector<Run*> Some(double share);
  std::vector<Run*> Living();

  Run& Start(int space, int slot, const std::string& id = "", int restarts = 0);
  void End(Run& run, bool says_goodbye, bool restarts = true);
  RolloutScript Trouble(Run& run, std::string name, int seconds = 1'000'000);
  void Disconnect(Run& run, int seconds);
  // Kills or freezes a member for so long.
  RolloutScript LoseMember(int seconds);

 private:
  struct Served;
  struct Instance {
    server::InstanceHealth health;
    int serial = 0;  // of its run
    std::optional<int> silent_since = {};
  };

  Scheduler scheduler_;
  Dice dice_;

 public:
  const Setup setup;
  const int size, bake;
  const Platform platform = setup.platforms[dice_.Below(setup.platforms.size())];
  const bool is_lucky = dice_.Chance(0.5);  // chooses between two forms of a scenario
  const int delay_of_harm = Between(5, bake / 2);
  int boot = Between(2, 25), next_id = 1000;
  std::vector<int> spaces;    // of each first replica
  std::map<int, Run*> slots;  // the latest run of each wanted replica
  std::optional<int> harmed_at;
  std::string mistake;  // that a script has found in the choice of canaries
  Reaction on_start;
  SimulatedPrometheus prometheus{std::min(bake, 60)};

 private:
  absl::Status Publish(v1::PublishRequest request);
  void Pass(absl::Duration time);
  void StartMember(size_t member);
  bool Serves(size_t member) const;
  size_t AnyMember();
  void Live(Run& run);
  void Follow(Run& run);
  void Fetch(Run& run);
  void Take(Run& run, const std::string& version);
  void Report(const Run& run, bool closing);
  RolloutScript Restart(Run& run);
  void AgeInstances();

  Network network_{scheduler_, dice_};
  const size_t asked_ = dice_.Below(3);  // No fault hits this member.
  const bool has_service_ =
      setup.fetches || dice_.Chance(0.5);  // Otherwise the programs report their health themselves.
  int now_ = -900;
  int64_t rollout_id_ = 0;
  int started_at_ = 0;  // the second in which the rollout began
  std::deque<Run> runs_;
  std::map<std::string, Instance> instances_;  // by id
  std::multimap<int, std::coroutine_handle<>> agenda_;
  std::vector<std::shared_ptr<Connection>>
      unnoticed_;  // Programs have left them while their member is frozen.
  std::vector<std::unique_ptr<Member>> members_;
  std::vector<std::unique_ptr<Served>> served_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_ROLLOUT_WORLD_H_
