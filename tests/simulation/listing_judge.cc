// Who is listed. Each row has one event, and says what callers must see.
#include <algorithm>
#include <span>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/judge.h"
#include "tests/simulation/listing_world.h"

namespace cairn::sim {
namespace listing {
namespace {

using Instance = ListingWorld::Instance;
using Instances = std::span<Instance* const>;
using Service = ListingWorld::Service;
using Truth = ListingWorld::Truth;

constexpr absl::Duration kSlack = absl::Seconds(2);
constexpr absl::Duration kMinute = absl::Minutes(1);

std::string Miss(const Service& service, const std::string& what) {
  constexpr const char* kKinds[] = {"TTLs", "TTL checks", "members' checks"};
  return absl::StrCat(what, " (", service.instances.size(), " instances with ",
                      kKinds[static_cast<size_t>(service.kind)], ", period ",
                      absl::FormatDuration(service.period), ")");
}

void Set(Instances instances, Truth truth) {
  for (Instance* instance : instances) instance->truth = truth;
}

std::string MustBeGone(const Service& service, Instances dead) {
  const auto listed = std::ranges::count_if(dead, &Instance::is_listed);
  return listed == 0 ? ""
                     : Miss(service, absl::StrCat(listed, " of ", dead.size(), " dead instances are listed"));
}

std::string MustHaveShown(ListingWorld& world, size_t tenths) {
  for (const Service& service : world.services()) {
    if (10 * service.fewest_listed < tenths * service.instances.size())
      return Miss(service, absl::StrCat("callers saw only ", service.fewest_listed));
  }
  return "";
}

std::string DeadLeaveBesideSibling(uint64_t seed) {
  ListingWorld world(seed, {.fewest = 2});
  std::vector<std::pair<const Service*, Instances>> deaths;
  for (const Service& service : world.services()) {
    const size_t size = service.instances.size();
    const size_t most = std::min(size - 1, std::max<size_t>(19, size * 9 / 10));
    if (most == 0) continue;
    const size_t count = world.dice().Chance(0.5) ? most : 1 + world.dice().Below(most);
    Set(deaths.emplace_back(&service, Instances(service.instances).last(count)).second, Truth::kSilent);
  }
  std::ranges::stable_sort(deaths, {}, [](const auto& death) { return death.first->period; });
  absl::Duration passed;
  for (const auto& [service, dead] : deaths) {
    world.Pass(service->period + kSlack - std::exchange(passed, service->period + kSlack));
    if (std::string miss = MustBeGone(*service, dead); !miss.empty()) return miss;
    if (service->fewest_listed + dead.size() < service->instances.size())
      return Miss(*service, "live ones have left");
  }
  return "";
}

// The siblings fail too slowly to change their state, so nothing but a new search can find them alive.
std::string LateWitnessEndsTheHold(uint64_t seed) {
  ListingWorld world(seed, {.most = 1, .kind = ListingWorld::Kind::kChecked});
  Service& service = world.services()[0];
  service.check.set_failing_after(50);
  for (int sibling = 0; sibling < 3; ++sibling) world.AddInstance(service);
  world.Pass(kSlack);
  Set(service.instances, Truth::kSilent);
  world.Pass(service.period + kSlack);
  Set(Instances(service.instances).subspan(1), Truth::kReachable);
  world.Pass(2 * service.period + kSlack);
  return MustBeGone(service, Instances(service.instances).first(1));
}

std::string SmallServiceLeaves(uint64_t seed) {
  ListingWorld world(seed, {.most = 2});
  const Service& service = world.services()[0];
  Set(service.instances, Truth::kSilent);
  world.Pass(service.period + kSlack);
  return MustBeGone(service, service.instances);
}

std::string OneBypassesTheProxy(uint64_t seed) {
  ListingWorld world(seed, {.fewest = 21});
  const Service& service = world.services()[0];
  const Instances silent = Instances(service.instances).subspan(1);
  Set(silent, Truth::kSilent);
  if (world.dice().Chance(0.3)) {
    world.Pass(service.period + kMinute + kSlack);
    return MustBeGone(service, silent);
  }
  world.Pass(world.Between(service.period, kMinute));
  Set(silent, Truth::kReachable);
  world.Pass(service.period + kSlack);
  return MustHaveShown(world, 9);
}

std::string NewInstanceEndsTheHold(uint64_t seed) {
  ListingWorld world(seed, {});
  Service& service = world.services()[0];
  const std::vector<Instance*> dead = service.instances;
  Set(dead, Truth::kSilent);
  world.Pass(service.period + world.Between(absl::ZeroDuration(), 1.5 * kMinute));
  const Instance& fresh = world.AddInstance(service);
  for (int step = 0; step < 600 && !fresh.is_listed; ++step) world.Pass(absl::Milliseconds(50));
  world.Pass(kSlack);
  return MustBeGone(service, dead);
}

std::string AddressIsTaken(uint64_t seed) {
  ListingWorld world(seed, {.fewest = 3});
  const Service& service = world.services()[0];
  Service& other = world.AddService(ListingWorld::Kind::kTtl);
  // This instance only shares a port, because the first one shows life afterwards.
  world.AddInstance(other, service.instances[0]->spec.address());
  world.Pass(service.period);
  Set(service.instances, Truth::kSilent);
  const absl::Duration later =
      world.Between(kSlack, world.dice().Chance(0.5) ? service.period : 2.5 * kMinute);
  world.Pass(later);
  const Instances taken =
      Instances(service.instances).last(1 + world.dice().Below(service.instances.size() - 1));
  Set(taken, Truth::kAnotherProgram);
  for (const Instance* instance : taken) world.AddInstance(other, instance->spec.address());
  world.Pass(std::max(service.period - later, absl::ZeroDuration()) + kSlack);
  return service.instances[0]->is_listed ? MustBeGone(service, taken)
                                         : Miss(service, "a shared port counts as taken");
}

std::string CutOffStay(uint64_t seed, const ListingWorld::Wishes& wishes, bool is_short = false) {
  ListingWorld world(seed, wishes);
  const absl::Duration period = world.services()[0].period;
  const auto set = [&](Truth truth) {
    for (size_t i = 0; i < (wishes.is_one_fleet ? world.services().size() : 1); ++i)
      Set(world.services()[i].instances, truth);
  };
  set(Truth::kSilent);
  world.Pass(is_short ? world.Between(0.7 * period, period) : world.Between(period, kMinute));
  set(Truth::kReachable);
  world.Pass(2 * period);
  return MustHaveShown(world, 9);
}

std::string BlindMemberRemovesNone(uint64_t seed) {
  ListingWorld world(seed, {.kind = ListingWorld::Kind::kChecked});
  const Service& service = world.services()[0];
  if (seed % 4 == 0) {  // The instances are down when the member goes blind.
    Set(service.instances, Truth::kPortClosed);
    world.Pass(service.period);
    Set(service.instances, Truth::kReachable);
  }
  world.BlindMember();
  if (seed % 4 == 0) {
    world.Pass(service.period + kSlack);
    world.services()[0].fewest_listed =
        static_cast<size_t>(std::ranges::count_if(service.instances, &Instance::is_listed));
  }
  world.Pass(2 * kMinute);
  if (std::string miss = MustHaveShown(world, 10); !miss.empty()) return miss;
  if (!world.NamesBlindMember()) return Miss(service, "doctor does not name just that member");
  const Instances dead = Instances(service.instances).first(1);
  Set(dead, Truth::kSilent);
  world.Pass(service.period + kSlack);
  return MustBeGone(service, dead);
}

std::string LostMemberRemovesNone(uint64_t seed) {
  ListingWorld world(seed, {});
  world.LoseMember(world.Between(absl::Seconds(1), world.dice().Chance(0.5) ? absl::Seconds(5) : kMinute));
  world.Pass(kMinute);
  return MustHaveShown(world, 10);
}

// The clients of a lost member queue for the others, and return over three TTLs. Their siblings live, so only
// the rule for crowds keeps them. With even seeds, the first ones give up after one heartbeat and queue
// again.
std::string CrowdReturns(uint64_t seed) {
  constexpr absl::Duration kTtl = absl::Seconds(10);
  constexpr size_t kBatch = 45;  // a second, so that well over 100 return within the first fresh TTL
  ListingWorld world(seed, {.fewest = 2000, .most = 2000, .is_one_fleet = true, .period = kTtl});
  const Service& service = world.services()[0];
  const Instances crowd = Instances(service.instances).first(30 * kBatch);
  const Instances dead = Instances(service.instances).last(5);
  const auto get_through = [](Instances instances) {
    Set(instances, Truth::kReachable);
    for (Instance* instance : instances) instance->next_heartbeat = absl::ZeroDuration();
  };
  Set(crowd, Truth::kSilent);
  Set(dead, Truth::kSilent);
  world.LoseMember(absl::Seconds(3), /*may_freeze=*/false);
  if (seed % 2 == 0) {
    get_through(crowd.first(8 * kBatch));
    world.Pass(absl::Milliseconds(300));
    Set(crowd, Truth::kSilent);
    world.Pass(kTtl - kSlack);
  }
  for (size_t back = 0; back < crowd.size(); back += kBatch) {
    get_through(crowd.subspan(back, kBatch));
    world.Pass(absl::Seconds(1));
  }
  if (service.fewest_listed + dead.size() < service.instances.size())
    return Miss(service, absl::StrCat("callers saw only ", service.fewest_listed));
  world.Pass(kTtl + kSlack);
  return MustBeGone(service, dead);
}

// All siblings are silent, so the instance has no witness.
std::string PlainFactsApply(uint64_t seed) {
  ListingWorld world(seed, {.fewest = 3});
  const Service& service = world.services()[0];
  Set(service.instances, Truth::kSilent);
  world.Pass(world.Between(absl::ZeroDuration(), 2 * service.period));
  Instance& instance = *service.instances[0];
  v1::DrainRequest drain;
  drain.mutable_instance()->set_service(service.name);
  drain.mutable_instance()->set_id(instance.spec.id());
  v1::DeregisterRequest removal;
  *removal.add_instances() = drain.instance();
  if (seed % 3 == 0) {
    world.registry().Deregister(Caller::Anonymous(), removal, [](const auto&) {});
  } else if (seed % 3 == 1) {
    world.registry().Drain(Caller::Anonymous(), drain, [](const auto&) {});
  } else if (service.kind == ListingWorld::Kind::kChecked) {
    instance.truth = Truth::kPortClosed;
    world.Pass(service.period - 2 * absl::Milliseconds(service.check.timeout_ms()));
  } else {
    instance.truth = Truth::kReachable;
    instance.reports = v1::INSTANCE_STATE_CRITICAL;
    instance.next_heartbeat = absl::ZeroDuration();
  }
  world.Pass(absl::Milliseconds(300));
  return MustBeGone(service, Instances(service.instances).first(1));
}

const JudgeRow kRows[] = {
    {"Instances die beside a live sibling. They leave within a period plus 2 s.", DeadLeaveBesideSibling},
    {"One dies while its siblings hang briefly. It leaves within two periods of their return.",
     LateWitnessEndsTheHold},
    {"A service of one or two dies. It leaves as fast.", SmallServiceLeaves},
    {"All but one of over 20 fall silent. They stay, but only for the longest delay.", OneBypassesTheProxy},
    {"A service has failed, and a new instance turns healthy. The dead leave within 2 s.",
     NewInstanceEndsTheHold},
    {"A new instance takes a dead one's address and port. The dead one leaves.", AddressIsTaken},
    {"A service of three or more is cut off. Callers see nine tenths.",
     [](uint64_t seed) { return CutOffStay(seed, {.fewest = 3}); }},
    {"A fleet with one TTL is cut off. Callers see nine tenths.",
     [](uint64_t seed) { return CutOffStay(seed, {.is_one_fleet = true}); }},
    {"That cut is shorter than a period, and clients may be slower. Callers see nine tenths.",
     [](uint64_t seed) {
       return CutOffStay(seed,
                         {.fewest = 60, .is_one_fleet = true, .renews_after = seed % 2 == 0 ? 0.33 : 0.55},
                         /*is_short=*/true);
     }},
    {"One member cannot reach instances. Only dead ones leave, and doctor names it.", BlindMemberRemovesNone},
    {"A member is killed, frozen or restarted. No live instance leaves.", LostMemberRemovesNone},
    {"A member is lost, and a crowd returns over three TTLs. Only dead instances leave.", CrowdReturns},
    {"A deregistration, a drain, a reported state or a closed port applies without a wait.", PlainFactsApply},
};

}  // namespace
}  // namespace listing

std::span<const JudgeRow> ListingRows() { return listing::kRows; }

}  // namespace cairn::sim
