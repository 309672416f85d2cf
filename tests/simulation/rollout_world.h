// Three members with the production services, and programs that follow the children of one configuration. The
// judge decides what a release does to each program.
#ifndef CAIRN_TESTS_SIMULATION_ROLLOUT_WORLD_H_
#define CAIRN_TESTS_SIMULATION_ROLLOUT_WORLD_H_

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "proto/cairn/v1/config.pb.h"
#include "tests/simulation/judge.h"

namespace cairn::sim {

class RolloutWorld {
 public:
  enum class Harm : uint8_t {
    kNone,
    kRejects,
    kCrashes,        // A supervisor starts it again.
    kDies,           // Nothing starts it again.
    kTurnsCritical,  // Its heartbeats or its checks say so.
    kFallsSilent,    // It still watches, but sends no heartbeat and answers no check.
    kHangs,
    kIsTerminated,  // It ends cleanly, and a supervisor starts it again.
    // These two hit only the runs that start on the release.
    kNeverGetsHealthy,
    kNeverRegisters,
  };
  struct Connection;
  struct Program {
    std::string id, name_space;
    bool is_job = false;  // It has no instance, and ends after `delay`.
    Harm on_base = Harm::kNone, on_target = Harm::kNone;
    absl::Duration delay = {};    // until a harm shows
    absl::Duration backoff = {};  // until a supervisor starts it again
    absl::Duration warm_up = {};  // until a new run is healthy
    absl::Duration sick_until = {};

    absl::Duration starts_at = {};  // of the present or the next run
    uint32_t runs = 0;
    struct Run {
      bool is_alive = false, is_registered = false, has_target = false, began_on_target = false;
      std::string version = {}, reported = {};
      int64_t revision = 0;
      Harm harm = Harm::kNone;
      absl::Duration harm_at = {}, next_heartbeat = {}, reconnects_at = {};
      std::shared_ptr<Connection> connection = {};
    } run = {};
  };

  explicit RolloutWorld(uint64_t seed, uint64_t fewest = 2);
  ~RolloutWorld();

  Dice& dice() { return dice_; }
  absl::Duration now() const { return scheduler_.now(); }
  absl::Duration bake() const { return bake_; }
  std::deque<Program>& programs() { return programs_; }
  absl::Duration Between(absl::Duration shortest, absl::Duration longest);
  void Pass(absl::Duration time);

  // As `rollout start --bake TIME --service shop`.
  absl::Status StartRollout();
  v1::Rollout Status();

  Program& AddProgram(const std::string& name_space);
  // The next run starts after `pause`.
  void End(Program& program, bool cleanly, absl::Duration pause = absl::InfiniteDuration());
  // Kills, freezes or restarts a member for so long.
  void LoseMember(absl::Duration time);

 private:
  struct Served;

  absl::Status Publish(v1::PublishRequest request);
  void Start(size_t member);
  void Kill(size_t member, bool silent);
  bool Serves(size_t member) const;
  void Tick();
  void Live(Program& program);
  void Follow(Program& program);
  void Disconnect(Program& program);
  void Report(const Program& program, bool closing);
  void KeepRegistered(Program& program);
  bool Shows(const Program& program, Harm harm) const {
    return program.run.harm == harm && now() >= program.run.harm_at;
  }
  bool IsSick(const Program& program) const;

  Scheduler scheduler_;
  Dice dice_;
  Network network_{scheduler_, dice_};
  const absl::Duration bake_;
  const size_t asked_ = dice_.Below(3);        // No fault hits this member.
  const bool is_checked_ = dice_.Chance(0.5);  // Otherwise instances have a TTL.
  std::deque<Program> programs_;               // by id
  std::vector<std::shared_ptr<Connection>>
      unnoticed_;  // Programs have left them while their member is frozen.
  std::vector<std::unique_ptr<Member>> members_;
  std::vector<std::unique_ptr<Served>> served_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_ROLLOUT_WORLD_H_
