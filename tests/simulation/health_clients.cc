#include "tests/simulation/health_clients.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::sim {
namespace {

constexpr char kNamespace[] = "default";
constexpr char kCheckedService[] = "web";
constexpr int kTargets = 6;
constexpr uint32_t kFloorPercent = 50;
constexpr uint32_t kIntervalMs = 1000;
constexpr uint32_t kRunsThatDecide = 2;  // at most
constexpr absl::Duration kLongestAnswer = absl::Milliseconds(500);
constexpr absl::Duration kRegisterPause = absl::Milliseconds(400);
// Within it an owner has asked a new instance often enough to know what it is, and the log has it.
constexpr absl::Duration kKnownWithin = absl::Seconds(5);

Health HealthOf(cairn::v1::InstanceState state) {
  if (state == cairn::v1::INSTANCE_STATE_STARTING) return Health::kStarting;
  return storage::IsHealthy(state) ? Health::kGood : Health::kBad;
}

CheckState CheckedStateOf(const google::protobuf::RepeatedPtrField<internal::CheckRecord>& checks) {
  return {HealthOf(checks[0].state()), checks[0].note(), checks[0].port_closed()};
}

CheckedInstance CheckedStateOf(const internal::InstanceRecord& record) {
  return {record.create_revision(), CheckedStateOf(record.checks()),
          record.held() != cairn::v1::INSTANCE_STATE_UNSPECIFIED};
}

}  // namespace

class HealthClients::SimProber final : public server::Prober {
 public:
  SimProber(HealthClients& clients, Member& member) : clients_(clients), member_(member) {}
  ~SimProber() override { *alive_ = false; }

  void Probe(std::shared_ptr<const server::ProbeTarget> target,
             absl::AnyInvocable<void(server::ProbeResult)> done) override {
    Target& asked = clients_.targets_.at(target->host);
    asked.asked_by = member_.id().value();
    asked.asked_at = clients_.scheduler_.now();
    const bool good = asked.good && clients_.blind_ != member_.id();
    server::ProbeResult result;
    result.state = good ? cairn::v1::INSTANCE_STATE_PASSING : cairn::v1::INSTANCE_STATE_CRITICAL;
    result.port_closed = !asked.good && asked.refuses;
    result.note = absl::StrCat("answer ", ++clients_.answers_);
    clients_.history_.Answers(result.note, target->host, asked.asked_by, good ? Health::kGood : Health::kBad,
                              asked.asked_at, result.port_closed);
    member_.loop().Schedule(clients_.dice_.Spread(absl::Milliseconds(1), kLongestAnswer),
                            [alive = alive_, result, done = std::move(done)]() mutable {
                              if (*alive) done(std::move(result));
                            });
  }

 private:
  HealthClients& clients_;
  Member& member_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

class HealthClients::SeededRandom final : public server::Random {
 public:
  explicit SeededRandom(uint64_t seed) : dice_(seed) {}
  uint64_t Next() override { return dice_.Next(); }

 private:
  Dice dice_;
};

struct HealthClients::Served {
  Served(HealthClients& clients, Member& member)
      : member(member),
        random(clients.dice_.Next()),
        prober(clients, member),
        registry(member.node(), member.node().queries(),
                 server::RegistryOptions{clients.options_.election_timeout}),
        health({.floor_percent = kFloorPercent, .floor_is_explicit = clients.dice_.Chance(0.3)},
               {member.node(), registry, random, targets, prober}) {}

  Member& member;
  SeededRandom random;
  server::CheckTargets targets{server::CheckTargets::Options()};
  SimProber prober;
  server::RegistryService registry;
  server::HealthService health;
};

HealthClients::HealthClients(uint64_t seed, Scheduler& scheduler, History& keys, MemberPicker pick,
                             const Options& options)
    : ServiceClients(keys),
      scheduler_(scheduler),
      dice_(seed),
      calls_(scheduler, std::move(pick), [this](const Member& member) { return Of(member); }),
      options_(options),
      history_({options.clock_error, kFloorPercent}) {
  for (int i = 0; i < kTargets; ++i) targets_[absl::StrCat("i", i)];
}

HealthClients::~HealthClients() = default;

void HealthClients::Start() {
  Tend();
  ChangeTargets();
  Flap();
}

void HealthClients::Finish() {
  finished_ = true;
  blind_ = raft::NodeId();
}

// --- Members ---

void HealthClients::OnStart(Member& member) {
  served_[member.id()] = std::make_unique<Served>(*this, member);
}

void HealthClients::OnStop(Member& member) { served_.erase(member.id()); }

server::RegistryService* HealthClients::Of(const Member& member) const {
  const auto served = served_.find(member.id());
  return served == served_.end() ? nullptr : &served->second->registry;
}

void HealthClients::OnApplied(const storage::RevisionEvents& revision) {
  HealthChanges changes;
  for (const storage::Event& event : revision.events) {
    if (!TableListener::IsSystem(event)) continue;
    storage::InstanceName name;
    if (event.key == std::string(1, storage::kHealthPlanTable)) {
      const auto plan = TableListener::RecordOf<internal::HealthPlan>(event);
      changes.plan.emplace().epoch = plan.epoch();
      changes.plan->last_resort = plan.last_resort();
      for (const auto& [id, target] : targets_) {
        changes.plan->owners[id] =
            server::OwnerOf(plan, storage::InstanceKeyOf({kNamespace, kCheckedService, id})).value();
      }
    } else if (storage::ParseInstanceKey(event.key, &name)) {
      auto& instance = changes.instances[std::string(name.id)];
      if (!event.is_delete)
        instance = CheckedStateOf(TableListener::RecordOf<internal::InstanceRecord>(event));
    } else if (event.key.starts_with(storage::kQuietTable)) {
      const std::string key = storage::InstanceKeyOfQuiet(event.key);
      storage::ParseInstanceKey(key, &name);
      auto& check = changes.kept_back[std::string(name.id)];
      if (!event.is_delete)
        check = CheckedStateOf(TableListener::RecordOf<internal::QuietRecord>(event).pending());
    } else if (event.key.starts_with(storage::kFlapTable)) {
      const std::string key = storage::InstanceKeyOfCheck(event.key);
      storage::ParseInstanceKey(key, &name);
      auto& check = changes.kept_back[std::string(name.id)];
      if (event.is_delete) continue;
      const auto flaps = TableListener::RecordOf<internal::FlapRecord>(event);
      if (flaps.held_state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED)
        check = CheckState{HealthOf(flaps.held_state()), flaps.held_note(), flaps.held_port_closed()};
    }
  }
  history_.OnFlapsAreCounted(scheduler_.now());
  for (const auto& [id, served] : served_) {
    if (served->member.node().store().level() >= storage::Level::kSafeChoices)
      history_.OnOnlyRecoveriesWait(scheduler_.now());
  }
  history_.OnApplied(revision.revision.value(), changes, scheduler_.now());
}

// --- The instances ---

// Registers who is missing, and now and then somebody anew; others leave.
void HealthClients::Tend() {
  scheduler_.After(kRegisterPause, [this] { Tend(); });
  for (const auto& [id, target] : targets_) {
    const bool there = history_.instances().contains(id);
    if (!there || (!finished_ && dice_.Chance(0.02))) {
      Register(id);
    } else if (!finished_ && dice_.Chance(0.01)) {
      Deregister(id);
    }
  }
}

void HealthClients::Register(const std::string& id) {
  cairn::v1::RegisterRequest request;
  cairn::v1::Instance& instance = *request.add_instances();
  instance.set_service(kCheckedService);
  instance.set_id(id);
  instance.set_address(id);
  cairn::v1::Check& check = *instance.add_checks();
  check.set_id("alive");
  check.set_port(80);
  check.mutable_tcp();
  check.set_interval_ms(kIntervalMs);
  check.set_failing_after(1 + static_cast<uint32_t>(dice_.Below(kRunsThatDecide)));
  auto done = calls_.Once<cairn::v1::RegisterResponse>([](const auto&) {});
  calls_.At([request, done](server::RegistryService& registry) {
    registry.Register(Caller::Anonymous(), request, done);
  });
}

void HealthClients::Deregister(const std::string& id) {
  cairn::v1::DeregisterRequest request;
  request.add_instances()->set_service(kCheckedService);
  request.mutable_instances(0)->set_id(id);
  auto done = calls_.Once<cairn::v1::DeregisterResponse>([](const auto&) {});
  calls_.At([request, done](server::RegistryService& registry) {
    registry.Deregister(Caller::Anonymous(), request, done);
  });
}

void HealthClients::ChangeTargets() {
  if (finished_) return;
  scheduler_.After(dice_.Spread(absl::Milliseconds(300), absl::Seconds(5)), [this] { ChangeTargets(); });
  for (auto& [id, target] : targets_) target.refuses = dice_.Chance(0.15);
  const uint64_t die = dice_.Below(10);
  if (die < 6) {
    // The first ones flap more than others.
    Target& target =
        std::next(targets_.begin(), static_cast<int64_t>(dice_.Below(1 + dice_.Below(kTargets))))->second;
    target.good = !target.good;
  } else if (die < 8) {
    for (auto& [id, target] : targets_) target.good = die == 6;
  } else {
    blind_ = raft::NodeId(dice_.Below(4));  // 0: nobody
  }
}

// The last target changes often enough to be damped within one run.
void HealthClients::Flap() {
  if (finished_) return;
  bool& good = targets_.rbegin()->second.good;
  good = !good;
  scheduler_.After(absl::Milliseconds(good ? 1500 : 2500), [this] { Flap(); });
}

// --- The end ---

std::string HealthClients::CheckEnd(const std::vector<Member*>& members, absl::Duration healed) {
  if (history_.incomplete()) return "";
  const absl::Duration now = scheduler_.now();
  for (const auto& [id, target] : targets_) {
    const auto planned = history_.plan().owners.find(id);
    const uint64_t owner = planned == history_.plan().owners.end() ? 0 : planned->second;
    const bool is_there = std::any_of(members.begin(), members.end(), [owner](const Member* member) {
      return member->id().value() == owner;
    });
    if (!is_there)
      return absl::StrCat("the checks of instance ", id, " are of member ", owner, ", which is gone");
    if (std::max(healed, history_.OwnedSince(id)) + kKnownWithin > now) continue;
    if (target.asked_by != owner || target.asked_at + kKnownWithin < now) {
      return absl::StrCat("instance ", id, " was asked last at ", absl::FormatDuration(target.asked_at),
                          " by member ", target.asked_by, ", and is of member ", owner);
    }
    if (history_.Known(id) != (target.good ? Health::kGood : Health::kBad)) {
      return absl::StrCat("instance ", id, " is ", target.good ? "good" : "bad", " since ",
                          absl::FormatDuration(healed), ", and nobody has noticed");
    }
    if (!target.good && target.refuses && history_.IsHeldUndamped(id))
      return absl::StrCat("instance ", id, " is still held, and its port is closed");
  }
  return "";
}

}  // namespace cairn::sim
