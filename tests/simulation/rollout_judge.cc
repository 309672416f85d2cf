// Judges rollouts: a bad release must never complete, and a good one must.
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "tests/simulation/rollout_world.h"

namespace cairn::sim {
namespace rollout {
namespace {

using Harm = RolloutWorld::Harm;
using Program = RolloutWorld::Program;
using Programs = std::vector<Program*>;

bool Runs(const v1::Rollout& rollout) { return rollout.state() == v1::ROLLOUT_STATE_RUNNING; }

std::string Described(v1::Rollout rollout) {
  rollout.clear_plan();
  return rollout.ShortDebugString();
}

// In random order.
Programs Living(RolloutWorld& world, bool only_selected = false) {
  Programs found;
  for (Program& program : world.programs()) {
    if (!program.run.is_alive || program.is_job || (only_selected && !program.run.has_target)) continue;
    found.push_back(&program);
    std::swap(found.back(), found[world.dice().Below(found.size())]);
  }
  return found;
}

// Starts the rollout, and lets it reach the beginning of a random step that selects somebody.
uint32_t ReachStep(RolloutWorld& world) {
  CAIRN_CHECK(world.StartRollout().ok());
  const uint64_t step = world.dice().Below(3);
  while (world.Status().step() < step || Living(world, /*only_selected=*/true).empty()) {
    CAIRN_CHECK(Runs(world.Status()) && world.now() < 10 * world.bake()) << Described(world.Status());
    world.Pass(absl::Milliseconds(500));
  }
  world.Pass(absl::Seconds(1));
  return world.Status().step();
}

void ReachAnyMoment(RolloutWorld& world) {
  ReachStep(world);
  world.Pass(world.Between({}, world.bake()));
}

v1::Rollout AwaitEnd(RolloutWorld& world, int steps) {
  for (const absl::Duration end = world.now() + steps * world.bake();
       world.now() < end && Runs(world.Status());)
    world.Pass(absl::Seconds(2));
  return world.Status();
}

// --- Bad releases ---

// The harm hits over a tenth of one namespace's selected clients, and often just that.
template <Harm kHarm, bool kMustAbort>
std::string Bad(uint64_t seed) {
  RolloutWorld world(seed);
  const uint32_t step = ReachStep(world);
  Programs victims = Living(world, /*only_selected=*/true);
  if (seed % 5 != 0) {
    std::erase_if(victims,
                  [name = victims[0]->name_space](const Program* each) { return each->name_space != name; });
    const size_t fewest = victims.size() / 10 + 1;
    victims.resize(fewest + (seed % 2 == 0 ? 0 : world.dice().Below(victims.size() - fewest + 1)));
  }
  if (kHarm == Harm::kRejects) victims.resize(1);
  for (Program* victim : victims) {
    victim->on_target = kHarm;
    if (seed % 3 == 0) victim->delay = victims[0]->delay;
  }
  if (kHarm >= Harm::kNeverGetsHealthy) {
    world.Pass(victims[0]->delay);
    for (Program* victim : victims) world.End(*victim, /*cleanly=*/true, victim->backoff);
  }
  const v1::Rollout end = AwaitEnd(world, 4);
  const bool says_why =
      Runs(end) ? !kMustAbort && end.wait() != v1::ROLLOUT_WAIT_UNSPECIFIED : !end.reason().empty();
  return end.step() == step && says_why
             ? ""
             : absl::StrCat(victims.size(), " harmed in step ", step, ": ", Described(end));
}

// --- Good releases ---

std::string MustComplete(RolloutWorld& world) {
  const v1::Rollout end = AwaitEnd(world, 10);
  const auto can_testify = [](const Program* each) { return each->on_target == Harm::kNone; };
  const bool selects_nobody =
      Runs(end) && std::ranges::none_of(Living(world, /*only_selected=*/true), can_testify);
  return end.state() == v1::ROLLOUT_STATE_COMPLETED || selects_nobody ? "" : Described(end);
}

// A successor has the same id, as under systemd, or a new one, as in a Kubernetes deployment.
void Replace(RolloutWorld& world, Program& program, bool cleanly, bool keeps_id) {
  world.End(program, cleanly, keeps_id ? program.backoff : absl::InfiniteDuration());
  if (!keeps_id) world.AddProgram(program.name_space).starts_at += program.backoff;
}

std::string Deployment(uint64_t seed) {
  RolloutWorld world(seed);
  ReachAnyMoment(world);
  const Programs all = Living(world);
  const absl::Duration pause = world.Between({}, absl::Minutes(3)) / static_cast<int64_t>(all.size());
  for (Program* program : all) {
    Replace(world, *program, /*cleanly=*/true, /*keeps_id=*/seed % 2 == 0);
    world.Pass(pause);
  }
  return MustComplete(world);
}

std::string Scaling(uint64_t seed) {
  RolloutWorld world(seed);
  ReachAnyMoment(world);
  Programs some = Living(world);
  some.resize(1 + world.dice().Below(some.size() - 1));
  for (Program* program : some) {
    if (seed % 2 == 0) world.AddProgram(program->name_space);
    if (seed % 2 == 1) world.End(*program, /*cleanly=*/true);
  }
  return MustComplete(world);
}

std::string LostMember(uint64_t seed) {
  RolloutWorld world(seed);
  ReachAnyMoment(world);
  world.LoseMember(world.Between(absl::Seconds(1), absl::Minutes(3)));
  return MustComplete(world);
}

std::string OneCrash(uint64_t seed) {
  RolloutWorld world(seed);
  ReachAnyMoment(world);
  Replace(world, *Living(world, /*only_selected=*/true)[0], /*cleanly=*/false, /*keeps_id=*/seed % 3 != 0);
  return MustComplete(world);
}

std::string ScatteredCrashes(uint64_t seed) {
  RolloutWorld world(seed, /*fewest=*/21);
  CAIRN_CHECK(world.StartRollout().ok());
  const auto crashes = static_cast<int64_t>((world.programs().size() - 1) / 10);
  for (int64_t crash = 0; crash < crashes; ++crash) {
    world.Pass(world.Between({}, 6 * world.bake() / crashes));
    Replace(world, *Living(world)[0], /*cleanly=*/false, /*keeps_id=*/seed % 3 != 0);
  }
  return MustComplete(world);
}

// Most programs only turn critical while their database is away. Some kinds crash.
std::string ShortOutage(uint64_t seed) {
  RolloutWorld world(seed);
  ReachAnyMoment(world);
  for (Program* program : Living(world)) {
    program->sick_until = world.now() + absl::Seconds(5);
    if (seed % 4 == 0) world.End(*program, /*cleanly=*/false, program->backoff);
  }
  return MustComplete(world);
}

std::string ShortJobs(uint64_t seed) {
  RolloutWorld world(seed);
  const std::string name_space = world.programs()[0].name_space;
  const absl::Duration interval = world.Between(world.bake() / 20, world.bake() / 2);
  for (absl::Duration start; start < 14 * world.bake(); start += interval) {
    Program& job = world.AddProgram(name_space);
    job.is_job = true;
    job.starts_at += start;
  }
  world.Pass(2 * world.bake());
  CAIRN_CHECK(world.StartRollout().ok());
  return MustComplete(world);
}

// Lets `count` of the programs fail on the current release.
Programs BreakBase(RolloutWorld& world, Harm harm, size_t count) {
  Programs failing = Living(world);
  failing.resize(count);
  for (Program* program : failing) {
    program->on_base = harm;
    program->delay = world.Between({}, absl::Minutes(1));
  }
  world.Pass(absl::Minutes(3));
  return failing;
}

std::string FailingBefore(uint64_t seed) {
  RolloutWorld world(seed);
  const size_t count = 1 + world.dice().Below(world.programs().size() / 2);
  for (Program* program : BreakBase(world, seed % 2 == 0 ? Harm::kCrashes : Harm::kTurnsCritical, count))
    program->on_target = program->on_base;
  CAIRN_CHECK(world.StartRollout().ok());
  return MustComplete(world);
}

std::string Revert(uint64_t seed) {
  RolloutWorld world(seed);
  constexpr Harm kOutages[] = {Harm::kCrashes, Harm::kCrashes, Harm::kTurnsCritical, Harm::kDies};
  for (Program* program : BreakBase(world, kOutages[seed % 4], world.programs().size())) {
    if (seed % 4 == 1) program->backoff *= 5;
  }
  const absl::Status started = world.StartRollout();
  if (!started.ok())
    return absl::StrContains(started.message(), "without a rollout") ? "" : started.ToString();
  const v1::Rollout end = AwaitEnd(world, 12);
  return end.state() == v1::ROLLOUT_STATE_COMPLETED ? "" : Described(end);
}

constexpr JudgeRow kRows[] = {
    {"A client rejects the release. It is aborted in that step.", Bad<Harm::kRejects, true>},
    {"Over a tenth keep crashing. It is aborted in that step.", Bad<Harm::kCrashes, true>},
    {"Over a tenth stay critical. It is aborted in that step.", Bad<Harm::kTurnsCritical, true>},
    {"As many instances fall silent. It waits or aborts.", Bad<Harm::kFallsSilent, false>},
    {"As many hang. It waits or aborts.", Bad<Harm::kHangs, false>},
    {"As many stay dead. It waits or aborts.", Bad<Harm::kDies, false>},
    {"As many never become healthy. It waits or aborts.", Bad<Harm::kNeverGetsHealthy, false>},
    {"As many never register. It waits or aborts.", Bad<Harm::kNeverRegisters, false>},
    {"As many keep being restarted by SIGTERM. It waits or aborts.", Bad<Harm::kIsTerminated, false>},
    {"A good release completes beside a deployment.", Deployment},
    {"A good release completes beside scaling.", Scaling},
    {"A good release completes beside a lost member.", LostMember},
    {"A good release completes beside short jobs.", ShortJobs},
    {"A good release completes beside clients that were failing already.", FailingBefore},
    {"A good release completes beside one crash and restart.", OneCrash, 5},
    {"A good release completes beside scattered crashes under a tenth.", ScatteredCrashes, 5},
    {"A good release completes beside an outage of five seconds.", ShortOutage, 5},
    {"A revert in an outage completes, or its refusal names the way.", Revert},
};

}  // namespace
}  // namespace rollout

std::span<const JudgeRow> RolloutRows() { return rollout::kRows; }

}  // namespace cairn::sim
