#include "tests/simulation/rollout_world.h"

#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "server/services/config/service/config_service.h"
#include "server/services/health/health_service.h"

namespace cairn::sim {
namespace {

constexpr char kRolledOut[] = "acme/prod/base";
constexpr char kGuardedService[] = "shop";

}  // namespace

struct RolloutWorld::Served final : server::Prober, server::Random {
  Served(RolloutWorld& of, size_t member) : world(of), number(member) {}

  uint64_t Next() override { return world.dice_.Next(); }

  // A check's id is that of its program.
  void Probe(std::shared_ptr<const server::ProbeTarget> target,
             absl::AnyInvocable<void(server::ProbeResult)> done) override {
    const Program& program = world.programs_[std::stoul(target->check.id())];
    server::ProbeResult result;
    result.port_closed = !program.run.is_alive;
    result.timed_out = world.Shows(program, Harm::kHangs) || world.Shows(program, Harm::kFallsSilent);
    if (!result.port_closed && !result.timed_out && !world.IsSick(program))
      result.state = v1::INSTANCE_STATE_PASSING;
    result.took = result.timed_out ? target->timeout : absl::Milliseconds(5);
    world.members_[number]->loop().Schedule(
        result.took, lifetime.Guard([result, done = std::move(done)]() mutable { done(result); }));
  }

  server::ConfigOptions Options() {
    server::ConfigOptions options;
    options.wall_clock_ms = [this] { return 1 + absl::ToInt64Milliseconds(world.now()); };
    options.find_instance = [this](const v1::RolloutGuard& guard, std::string_view id) {
      const auto instance = registry.FindInstance("default", guard.service(), id);
      return instance == nullptr ? std::nullopt : std::optional(server::HealthOf(instance->shown));
    };
    options.has_overdue_instances = [this](const v1::RolloutGuard& guard) {
      return health.HasOverdue({"default", guard.service()});
    };
    return options;
  }

  RolloutWorld& world;
  const size_t number;
  server::Node& node = world.members_[number]->node();
  server::CheckTargets targets{server::CheckTargets::Options()};
  server::RegistryService registry{node, node.queries(), {}};
  server::HealthService health{{}, {node, registry, *this, targets, *this}};
  server::ConfigService config{node, node.queries(), Options()};
  Lifetime lifetime;
};

struct RolloutWorld::Connection final : server::TableWatchSink {
  bool OnResponse(std::shared_ptr<const std::string> bytes) override {
    v1::WatchConfigResponse response;
    if (response.ParseFromString(*bytes) && !response.version().empty()) last = response;
    return true;
  }
  void OnEnd(absl::Status) override { has_ended = true; }
  bool CheckPeer() override { return answers_pings; }

  size_t member = 0;
  absl::Duration heard_at;
  v1::WatchConfigResponse last;
  bool has_ended = false, answers_pings = true;
  std::unique_ptr<server::TableWatch> watch;
};

RolloutWorld::RolloutWorld(uint64_t seed, uint64_t fewest)
    : dice_(seed),
      bake_(absl::Minutes(seed % 40 == 0 ? 10 : 2)),
      members_(MakeFounders(3, scheduler_, network_, dice_)),
      served_(3) {
  for (size_t member = 0; member < members_.size(); ++member) Start(member);
  Pass(absl::Seconds(5));
  v1::PublishRequest request;
  request.set_namespace_(kRolledOut);
  request.mutable_edit()->add_set()->set_key("old");
  CAIRN_CHECK(Publish(request).ok());
  request.mutable_edit()->mutable_parents()->add_parents()->set_namespace_(kRolledOut);
  const uint64_t children = 1 + dice_.Below(5);
  for (uint64_t child = 0; child < children; ++child) {
    request.set_namespace_(absl::StrCat("acme/prod/c", child));
    CAIRN_CHECK(Publish(request).ok());
  }
  // Small numbers are more likely, because most rules have their edges there.
  const uint64_t count = fewest + dice_.Below(1 + ((200 - fewest) >> dice_.Below(6)));
  while (programs_.size() < count)
    AddProgram(absl::StrCat("acme/prod/c", dice_.Below(1 + dice_.Below(children))));
  Tick();
  Pass(Between(absl::Seconds(60), absl::Seconds(70)));
}

RolloutWorld::~RolloutWorld() {
  for (size_t member = 0; member < members_.size(); ++member) Kill(member, /*silent=*/false);
}

absl::Duration RolloutWorld::Between(absl::Duration shortest, absl::Duration longest) {
  return shortest + (longest - shortest) * static_cast<int64_t>(dice_.Below(1001)) / 1000;
}

void RolloutWorld::Pass(absl::Duration time) {
  bool is_over = false;
  scheduler_.After(time, [&is_over] { is_over = true; });
  while (!is_over) scheduler_.RunNext();
}

// --- The operator ---

absl::Status RolloutWorld::Publish(v1::PublishRequest request) {
  std::optional<absl::Status> answer;
  served_[asked_]->config.Publish(Caller::Anonymous(), std::move(request),
                                  [&answer](const auto& response) { answer = response.status(); });
  while (!answer.has_value()) scheduler_.RunNext();
  return *answer;
}

absl::Status RolloutWorld::StartRollout() {
  v1::PublishRequest request;
  request.set_namespace_(kRolledOut);
  request.mutable_edit()->add_set()->set_key("new");
  request.mutable_rollout()->set_bake_s(static_cast<uint32_t>(absl::ToInt64Seconds(bake_)));
  request.mutable_rollout()->mutable_guard()->set_service(kGuardedService);
  return Publish(request);
}

v1::Rollout RolloutWorld::Status() {
  v1::GetRolloutRequest request;
  request.set_namespace_(kRolledOut);
  request.mutable_read()->set_stale(true);
  std::optional<v1::Rollout> answer;
  served_[asked_]->config.GetRollout(
      Caller::Anonymous(), request, [&answer](const auto& response) { answer = response.value().rollout(); });
  while (!answer.has_value()) scheduler_.RunNext();
  return *answer;
}

// --- Programs ---

RolloutWorld::Program& RolloutWorld::AddProgram(const std::string& name_space) {
  programs_.push_back({.id = absl::StrCat(programs_.size()),
                       .name_space = name_space,
                       .delay = Between({}, bake_ / 2 - absl::Seconds(2)),
                       .backoff = Between(absl::Seconds(1), absl::Seconds(30)),
                       .warm_up = Between({}, absl::Seconds(40)),
                       .starts_at = now()});
  return programs_.back();
}

void RolloutWorld::Tick() {
  scheduler_.After(absl::Milliseconds(500), [this] { Tick(); });
  for (Program& program : programs_) {
    if (now() >= program.starts_at) Live(program);
  }
}

void RolloutWorld::Live(Program& program) {
  Program::Run& run = program.run;
  if (!std::exchange(run.is_alive, true)) ++program.runs;
  // Members notice a missing answer to their ping after 13 seconds, and close the connection after 30.
  if (Shows(program, Harm::kHangs)) {
    if (run.connection != nullptr) run.connection->answers_pings = now() < run.harm_at + absl::Seconds(13);
    if (now() > run.harm_at + absl::Seconds(30)) Disconnect(program);
    return;
  }
  Follow(program);
  if (run.version.empty()) return;
  // A better release does not save a run that is about to crash.
  const Harm harm = run.has_target ? program.on_target : program.on_base;
  if (run.harm != Harm::kCrashes && std::exchange(run.harm, harm) != harm)
    run.harm_at = now() + program.delay;
  if (Shows(program, Harm::kCrashes)) return End(program, /*cleanly=*/false, program.backoff);
  if (Shows(program, Harm::kDies)) return End(program, /*cleanly=*/false);
  if (Shows(program, Harm::kIsTerminated)) return End(program, /*cleanly=*/true, program.backoff);
  if (program.is_job && now() > program.starts_at + program.delay) return End(program, /*cleanly=*/true);
  const std::string verdict = absl::StrCat(run.version, Shows(program, Harm::kRejects) ? " rejected" : "");
  if (std::exchange(run.reported, verdict) != verdict) Report(program, /*closing=*/false);
  KeepRegistered(program);
}

// As the libraries do, a program leaves a frozen member after about 15 seconds.
void RolloutWorld::Follow(Program& program) {
  Program::Run& run = program.run;
  if (Connection* open = run.connection.get()) {
    if (Serves(open->member)) open->heard_at = now();
    if (open->has_ended || now() > open->heard_at + absl::Seconds(15)) return Disconnect(program);
    if (open->last.version().empty()) return;
    run.has_target = open->last.version().ends_with("base@2");
    if (std::exchange(run.version, open->last.version()).empty()) run.began_on_target = run.has_target;
    run.revision = open->last.header().revision();
    return;
  }
  const auto connection = std::make_shared<Connection>();
  connection->member = dice_.Below(members_.size());
  connection->heard_at = now();
  if (now() < run.reconnects_at || !Serves(connection->member)) return;
  v1::WatchConfigRequest request;
  request.set_namespace_(program.name_space);
  request.mutable_client()->set_id(program.id);
  request.mutable_client()->set_run_id(absl::StrCat(program.runs));
  request.set_after_version(run.version);
  request.set_after_revision(run.revision);
  auto watch = served_[connection->member]->config.Watch(Caller::Anonymous(), request, "", connection.get());
  if (!watch.ok()) return;
  connection->watch = *std::move(watch);
  run.connection = connection;
  run.reported.clear();
}

void RolloutWorld::Disconnect(Program& program) {
  const std::shared_ptr<Connection> left = std::exchange(program.run.connection, nullptr);
  if (left != nullptr && !Serves(left->member)) unnoticed_.push_back(left);
  program.run.reconnects_at = now() + Between({}, absl::Seconds(3));
}

void RolloutWorld::Report(const Program& program, bool closing) {
  v1::ReportConfigRequest request;
  request.set_namespace_(program.name_space);
  request.set_client_id(program.id);
  request.set_run_id(absl::StrCat(program.runs));
  request.set_version(program.run.version);
  request.set_rejected(Shows(program, Harm::kRejects));
  request.set_closing(closing);
  const Connection* open = program.run.connection.get();
  served_[open != nullptr && Serves(open->member) ? open->member : asked_]->config.Report(
      Caller::Anonymous(), request, [](const auto&) {});
}

bool RolloutWorld::IsSick(const Program& program) const {
  return now() < std::max(program.sick_until, program.starts_at + program.warm_up) ||
         Shows(program, Harm::kTurnsCritical) ||
         (program.run.began_on_target && program.run.harm == Harm::kNeverGetsHealthy);
}

// Both kinds of instances fail after about 10 seconds.
void RolloutWorld::KeepRegistered(Program& program) {
  Program::Run& run = program.run;
  if (program.is_job || Shows(program, Harm::kFallsSilent) ||
      (run.began_on_target && run.harm == Harm::kNeverRegisters))
    return;
  const v1::InstanceState state = IsSick(program) ? v1::INSTANCE_STATE_CRITICAL : v1::INSTANCE_STATE_PASSING;
  server::Registry& registry = served_[asked_]->registry;
  if (!std::exchange(run.is_registered, true)) {
    v1::RegisterRequest request;
    v1::Instance& instance = *request.add_instances();
    instance.set_service(kGuardedService);
    instance.set_id(program.id);
    instance.set_address("host" + program.id);
    instance.add_ports()->set_number(80);
    if (is_checked_) {
      v1::Check& check = *instance.add_checks();
      check.set_id(program.id);
      check.mutable_http();
      check.set_interval_ms(7000);
      check.set_timeout_ms(1000);
      check.set_failing_after(1);
    } else {
      instance.set_ttl_s(10);
      instance.set_state(state);
    }
    run.next_heartbeat = now() + Between(absl::Seconds(1), absl::Seconds(3));
    registry.Register(Caller::Anonymous(), request,
                      [&run](const auto& answer) { run.is_registered &= answer.ok(); });
  } else if (!is_checked_ && now() >= run.next_heartbeat) {
    run.next_heartbeat = now() + absl::Seconds(3);
    v1::HeartbeatRequest request;
    v1::Heartbeat& heartbeat = *request.add_heartbeats();
    heartbeat.mutable_instance()->set_service(kGuardedService);
    heartbeat.mutable_instance()->set_id(program.id);
    heartbeat.set_state(state);
    registry.Heartbeat(Caller::Anonymous(), request, [&run](const auto& answer) {
      run.is_registered &= !answer.ok() || answer->not_found().empty();
    });
  }
}

void RolloutWorld::End(Program& program, bool cleanly, absl::Duration pause) {
  if (cleanly) Report(program, /*closing=*/true);
  if (cleanly && program.run.is_registered) {
    v1::DeregisterRequest request;
    request.add_instances()->set_service(kGuardedService);
    request.mutable_instances(0)->set_id(program.id);
    served_[asked_]->registry.Deregister(Caller::Anonymous(), request, [](const auto&) {});
  }
  Disconnect(program);
  program.run = {};
  program.starts_at = now() + pause;
}

// --- Members ---

bool RolloutWorld::Serves(size_t member) const {
  return served_[member] != nullptr && !members_[member]->paused();
}

void RolloutWorld::Start(size_t member) {
  members_[member]->Start();
  served_[member] = std::make_unique<Served>(*this, member);
}

void RolloutWorld::Kill(size_t member, bool silent) {
  served_[member].reset();
  members_[member]->Crash(silent);
}

void RolloutWorld::LoseMember(absl::Duration time) {
  const size_t member = (asked_ + 1 + dice_.Below(2)) % members_.size();
  const bool freezes = dice_.Below(3) == 0;
  freezes ? members_[member]->Pause() : Kill(member, /*silent=*/dice_.Chance(0.5));
  Pass(time);
  freezes ? members_[member]->Resume() : Start(member);
  unnoticed_.clear();
}

}  // namespace cairn::sim
