#include "tests/simulation/listing_world.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "server/services/health/health_service.h"
#include "tests/simulation/judge.h"

namespace cairn::sim {
namespace {

// Heartbeats that are due within this time share a call.
constexpr absl::Duration kHeartbeatStep = absl::Milliseconds(100);

}  // namespace

struct ListingWorld::Served final : server::Prober, server::Random {
  Served(ListingWorld& of, size_t member) : world(of), number(member) {}

  uint64_t Next() override { return world.dice_.Next(); }

  // A check's id is that of its instance, and its port counts the services from 1.
  void Probe(std::shared_ptr<const server::ProbeTarget> target,
             absl::AnyInvocable<void(server::ProbeResult)> done) override {
    const Truth truth =
        world.blind_ == number ? Truth::kSilent : world.instances_[std::stoul(target->check.id())].truth;
    server::ProbeResult result;
    if (truth == Truth::kReachable) result.state = v1::INSTANCE_STATE_PASSING;
    result.port_closed = truth == Truth::kPortClosed;
    result.timed_out = truth == Truth::kSilent && !world.services_[target->port - 1].lacks_route;
    result.no_route = truth == Truth::kSilent && !result.timed_out;
    result.took =
        result.timed_out ? target->timeout : world.Between(absl::Milliseconds(1), absl::Milliseconds(50));
    world.members_[number]->loop().Schedule(
        result.took, lifetime.Guard([result, done = std::move(done)]() mutable { done(result); }));
  }

  ListingWorld& world;
  const size_t number;
  server::Node& node = world.members_[number]->node();
  server::CheckTargets targets{server::CheckTargets::Options()};
  server::RegistryService registry{node, node.queries(), {}};
  server::HealthService health{{}, {node, registry, *this, targets, *this}};
  Lifetime lifetime;
};

ListingWorld::ListingWorld(uint64_t seed, const Wishes& wishes)
    : dice_(seed), wishes_(wishes), members_(MakeFounders(3, scheduler_, network_, dice_)), served_(3) {
  for (size_t member = 0; member < members_.size(); ++member) Start(member);
  Pass(absl::Seconds(5));
  // Small numbers are more likely, because most rules have their edges there.
  const auto draw = [this](uint64_t fewest, uint64_t most) {
    return fewest + dice_.Below(1 + (most - fewest) / (uint64_t{1} << dice_.Below(7)));
  };
  for (const uint64_t count = draw(1, 20);
       services_.size() < count || (wishes.is_one_fleet && instances_.size() < 20);) {
    const bool is_first = services_.empty();
    const Kind kind = static_cast<Kind>(std::min<uint64_t>(dice_.Below(wishes.is_one_fleet ? 2 : 4), 2));
    Service& service = AddService(is_first ? wishes.kind.value_or(kind) : kind);
    for (uint64_t left = is_first ? draw(wishes.fewest, wishes.most) : draw(1, 100); left > 0; --left)
      AddInstance(service);
  }
  SendHeartbeats();
  // The first leader's fresh TTL ends meanwhile, and slow clients show their interval.
  Pass(Between(absl::Seconds(30), absl::Seconds(40)) +
       services_[0].period * (wishes.renews_after > 0.5 ? 1.5 : 0));
  CAIRN_CHECK(std::ranges::all_of(instances_, &Instance::is_listed)) << "seed " << seed << " does not settle";
  for (Service& service : services_) service.fewest_listed = service.instances.size();
}

ListingWorld::~ListingWorld() {
  for (size_t member = 0; member < members_.size(); ++member) Kill(member, /*silent=*/false);
}

server::Registry& ListingWorld::registry() { return served_[asked_]->registry; }

absl::Duration ListingWorld::Between(absl::Duration shortest, absl::Duration longest) {
  return shortest + (longest - shortest) * static_cast<int64_t>(dice_.Below(1001)) / 1000;
}

ListingWorld::Service& ListingWorld::AddService(Kind kind) {
  services_.push_back({.name = absl::StrCat("s", services_.size()), .kind = kind});
  Service& service = services_.back();
  service.period = absl::Seconds(5 + dice_.Below(56));
  if (wishes_.is_one_fleet) service.period = wishes_.period.value_or(services_[0].period);
  service.has_one_ttl = wishes_.is_one_fleet || dice_.Chance(0.7);
  service.lacks_route = dice_.Chance(0.3);
  if (kind != Kind::kChecked) return service;
  // Runs are up to 1.1 intervals apart. The last one takes a timeout, and the period has one more.
  const auto runs = static_cast<uint32_t>(1 + dice_.Below(3));
  const double timeout = 0.1 * static_cast<double>(2 + dice_.Below(7));
  const double interval_ms = absl::ToDoubleMilliseconds(service.period) / (1.1 * runs + 2 * timeout);
  service.check.mutable_http();
  service.check.set_port(static_cast<uint32_t>(services_.size()));
  service.check.set_failing_after(runs);
  service.check.set_interval_ms(static_cast<uint32_t>(interval_ms));
  service.check.set_timeout_ms(static_cast<uint32_t>(interval_ms * timeout));
  return service;
}

ListingWorld::Instance& ListingWorld::AddInstance(Service& service, const std::string& address) {
  const std::string id = absl::StrCat(instances_.size());
  Instance& instance = instances_.emplace_back();
  instance.spec.set_service(service.name);
  instance.spec.set_id(id);
  instance.spec.set_address(address.empty() ? "host" + id : address);
  instance.spec.add_ports()->set_number(80);
  const bool has_longest = service.has_one_ttl || service.instances.empty();
  const auto ttl_s = static_cast<uint32_t>(
      absl::ToInt64Seconds(has_longest ? service.period : Between(absl::Seconds(5), service.period)));
  if (service.kind == Kind::kTtl) {
    instance.spec.set_ttl_s(ttl_s);
  } else {
    v1::Check& check = *instance.spec.add_checks() = service.check;
    check.set_id(id);
    if (service.kind == Kind::kTtlCheck) check.mutable_ttl()->set_ttl_s(ttl_s);
  }
  if (service.kind != Kind::kChecked)
    instance.interval = absl::Seconds(ttl_s) * wishes_.renews_after - kHeartbeatStep;
  instance.next_heartbeat = scheduler_.now() + Between(absl::Seconds(1), instance.interval);
  instance.member = dice_.Below(members_.size());
  service.instances.push_back(&instance);
  Register(instance);
  return instance;
}

void ListingWorld::Register(const Instance& instance) {
  v1::RegisterRequest request;
  *request.add_instances() = instance.spec;
  registry().Register(Caller::Anonymous(), std::move(request),
                      [](const absl::StatusOr<v1::RegisterResponse>&) {});
}

// A client without an answer turns to the next member with its next heartbeat.
void ListingWorld::SendHeartbeats() {
  scheduler_.After(kHeartbeatStep, [this] { SendHeartbeats(); });
  std::vector<Instance*> senders[3];
  for (Instance& instance : instances_) {
    if (instance.interval == absl::ZeroDuration() || instance.next_heartbeat > scheduler_.now()) continue;
    instance.next_heartbeat = scheduler_.now() + instance.interval;
    if (!std::exchange(instance.is_answered, false))
      instance.member = (instance.member + 1) % members_.size();
    if (instance.truth == Truth::kReachable) senders[instance.member].push_back(&instance);
  }
  for (size_t member = 0; member < members_.size(); ++member) {
    if (senders[member].empty() || served_[member] == nullptr || members_[member]->paused()) continue;
    v1::HeartbeatRequest request;
    for (const Instance* instance : senders[member]) {
      v1::Heartbeat& heartbeat = *request.add_heartbeats();
      heartbeat.mutable_instance()->set_service(instance->spec.service());
      heartbeat.mutable_instance()->set_id(instance->spec.id());
      heartbeat.set_state(instance->reports);
      if (instance->spec.ttl_s() == 0) heartbeat.set_check(instance->spec.id());
    }
    served_[member]->registry.Heartbeat(
        Caller::Anonymous(), std::move(request),
        [this, sent = senders[member]](const absl::StatusOr<v1::HeartbeatResponse>& response) {
          if (!response.ok()) return;
          for (Instance* instance : sent) instance->is_answered = true;
          for (const uint32_t unknown : response->not_found()) {
            if (sent[unknown]->truth == Truth::kReachable) Register(*sent[unknown]);
          }
        });
  }
}

// Reads the lists after every step, as a watch would, so that no short gap goes unseen.
void ListingWorld::Pass(absl::Duration time) {
  bool is_over = false;
  scheduler_.After(time, [&is_over] { is_over = true; });
  while (!is_over && scheduler_.RunNext()) {
    const storage::Revision revision = served_[asked_]->registry.catalog().revision();
    if (std::exchange(seen_at_, revision) != revision) ReadLists();
  }
}

void ListingWorld::ReadLists() {
  for (Service& service : services_) {
    const server::RegistryScope scope = {"default", service.name};
    const storage::Revision changed_at = registry().ChangedAt(scope);
    if (std::exchange(service.seen_at, changed_at) == changed_at) continue;
    for (Instance* instance : service.instances) instance->is_listed = false;
    size_t listed = 0;
    registry().Visit(scope, [&](const v1::Instance& shown) {
      if (shown.state() != v1::INSTANCE_STATE_PASSING) return true;
      instances_[std::stoul(shown.id())].is_listed = true;
      AddToDigest(std::stoul(shown.id()));
      ++listed;
      return true;
    });
    AddToDigest(static_cast<uint64_t>(absl::ToInt64Milliseconds(scheduler_.now())));
    service.fewest_listed = std::min(service.fewest_listed, listed);
  }
}

void ListingWorld::Start(size_t member) {
  members_[member]->Start();
  served_[member] = std::make_unique<Served>(*this, member);
}

void ListingWorld::Kill(size_t member, bool silent) {
  served_[member].reset();
  members_[member]->Crash(silent);
}

void ListingWorld::LoseMember(absl::Duration time, bool may_freeze) {
  const size_t member = (asked_ + 1 + dice_.Below(2)) % members_.size();
  const bool freezes = dice_.Below(3) == 0 && may_freeze;
  freezes ? members_[member]->Pause() : Kill(member, /*silent=*/dice_.Chance(0.5));
  Pass(time);
  freezes ? members_[member]->Resume() : Start(member);
}

bool ListingWorld::NamesBlindMember() const {
  return std::ranges::all_of(served_, [this](const auto& served) {
    return (served->health.stats().handed_over > 0) ==
           (served->number == blind_ && served->health.stats().checks > 0);
  });
}

}  // namespace cairn::sim
