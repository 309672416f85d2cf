#include "server/services/health/ttl_witnesses.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "server/services/health/witness.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kReadingLasts = absl::Seconds(5);

// A review visits every instance of its services, so the pause grows with their number.
absl::Duration PauseBetweenReviews(size_t instances) {
  return std::max(absl::Milliseconds(100), absl::Microseconds(10) * static_cast<int64_t>(instances));
}

// A lease that has run out appears as 0.
absl::InlinedVector<int64_t, 2> HeartbeatLeasesOf(const CatalogInstance& instance) {
  absl::InlinedVector<int64_t, 2> leases;
  if (instance.lease != 0) leases.push_back(instance.shown.expired() ? 0 : instance.lease);
  for (const CatalogTtlCheck& check : instance.ttl_checks) leases.push_back(check.lease);
  return leases;
}

// Returns when the missed heartbeat was surely due. Earlier life proves nothing, because the outage may not
// have begun yet. Siblings renew after a third of their TTL, so a live one does so in the last two fifths.
absl::Duration MissedAt(const HeartbeatClock::Times& times) {
  return times.deadline - times.ttl + std::clamp(times.interval * 11 / 10, times.ttl * 3 / 5, times.ttl);
}

}  // namespace

TtlWitnesses::TtlWitnesses(MemberKernel& kernel, RegistryService& registry, TakenAddresses& addresses,
                           absl::Duration longest_delay, std::function<bool()> may_hold)
    : kernel_(kernel),
      registry_(registry),
      addresses_(addresses),
      longest_delay_(longest_delay),
      may_hold_(std::move(may_hold)),
      clock_(kernel.SetExpiryJudge(this)) {}

// The lessor hears of a change after the catalog, so it still has the former leases.
void TtlWitnesses::OnChanged(const InstanceChanged& change) {
  if (change.before == nullptr || clock_ == nullptr) return;
  // The log forgets the expected failures with the last hold, which a taken address can end early. The
  // siblings that are still due then need a new command.
  if (change.before->shown.held() && (change.after == nullptr || !change.after->shown.held())) {
    const auto service = services_.find(ServiceNameOf(change.before->shown));
    if (service != services_.end()) service->second.is_held_until = kNever;
  }
  const auto before = HeartbeatLeasesOf(*change.before);
  if (change.after != nullptr && before == HeartbeatLeasesOf(*change.after)) return;
  bool was_silent = false;
  for (const int64_t lease : before) {
    revived_.erase(lease);
    const std::optional<Times> times = clock_->TimesOf(storage::LeaseId(lease));
    was_silent = was_silent || lease == 0 || (times.has_value() && clock_->counted() >= times->deadline);
  }
  if (!was_silent || change.after == nullptr || kernel_.leader() != kernel_.self()) return;
  for (const int64_t lease : HeartbeatLeasesOf(*change.after)) revived_.insert(lease);
}

CatalogInstancePtr TtlWitnesses::InstanceOf(storage::LeaseId id) const {
  const std::string_view leased = kernel_.store().SoleKeyOfLease(id);
  if (leased.empty() || !registry_.ready()) return nullptr;
  const std::string key = storage::InstanceKeyOfLeased(leased);
  storage::InstanceName name;
  return storage::ParseInstanceKey(key, &name)
             ? registry_.FindInstance(name.name_space, name.service, name.id)
             : nullptr;
}

TtlWitnesses::Life TtlWitnesses::ReadLife(const ServiceName& name) const {
  Life life{.read_at = kernel_.loop().Now()};
  const CatalogService* service = registry_.catalog().Find(name.name_space, name.service);
  if (service == nullptr) return life;
  life.instances = service->instances.size();
  life.listed = service->healthy;
  std::vector<SignsOfLife> signs;
  for (const auto& [id, instance] : service->instances) {
    if (!IsListedOnMerit(*instance)) continue;
    const auto leases = HeartbeatLeasesOf(*instance);
    // Nothing can cut off an instance without heartbeats.
    if (leases.empty()) life.of_enough = absl::InfiniteDuration();
    std::optional<Times> first_due;
    for (const int64_t lease : leases) {
      std::optional<Times> times = clock_->TimesOf(storage::LeaseId(lease));
      if (!times.has_value()) continue;
      if (revived_.contains(lease)) times->returned_at = std::max(times->returned_at, times->granted_at);
      if (!first_due.has_value() || times->deadline < first_due->deadline) first_due = times;
    }
    if (!first_due.has_value()) continue;
    const SignsOfLife& own = signs.emplace_back(*first_due);
    life.period = std::max(life.period, first_due->ttl);
    life.all_due_at = std::max(life.all_due_at, first_due->deadline);
    const bool is_first_life =
        instance->shown.generation() == instance->shown.create_revision() && own.returned_at == kNever;
    if (is_first_life && own.granted_at > life.of_newest.granted_at) life.of_newest = own;
  }
  // An instance that has returned is no witness for one period, because its siblings may need that long.
  std::erase_if(signs,
                [&](const SignsOfLife& own) { return clock_->counted() < own.returned_at + life.period; });
  for (const SignsOfLife& own : signs) life.of_any = std::max(life.of_any, own.seen_at);
  if (const size_t needed = WitnessesNeeded(life.listed); needed <= signs.size()) {
    const auto last = signs.begin() + static_cast<ptrdiff_t>(needed - 1);
    std::ranges::nth_element(signs, last, std::greater(), &SignsOfLife::seen_at);
    life.of_enough = std::max(life.of_enough, last->seen_at);
  }
  return life;
}

void TtlWitnesses::Refresh(const ServiceName& name, Service& service) const {
  if (kernel_.loop().Now() - service.life.read_at >= PauseBetweenReviews(service.life.instances) / 2)
    service.life = ReadLife(name);
}

bool TtlWitnesses::IsDead(const Life& life, const CatalogInstance& instance, const Times& times) {
  // A new leader knows only the last checkpoint, and the first one comes after two fifths of the TTL.
  const absl::Duration lived_at =
      times.seen_at != kNever ? times.seen_at : times.deadline - times.ttl * 7 / 5 - absl::Seconds(2);
  const bool is_replaced =
      life.of_newest.granted_at > lived_at + absl::Seconds(1) && life.of_newest.seen_at > MissedAt(times);
  return addresses_.NoteIfTaken(instance.shown, clock_->counted() - lived_at) || is_replaced ||
         life.of_enough > MissedAt(times);
}

bool TtlWitnesses::Waits(Service& service, const Times& times) const {
  const Life& life = service.life;
  if (life.of_any > MissedAt(times)) return true;
  // A sibling with a much longer TTL would tell nothing in time.
  if (!may_hold_() || life.instances < kFewestToHold || life.listed < 2 ||
      life.period > times.ttl + longest_delay_)
    return false;
  if (kernel_.loop().Now() < service.is_held_until) return false;
  service.wants_hold = life.all_due_at <= clock_->counted();
  return true;
}

bool TtlWitnesses::IsDead(storage::LeaseId id) {
  const CatalogInstancePtr instance = InstanceOf(id);
  const std::optional<Times> times = clock_->TimesOf(id);
  if (instance == nullptr || !times.has_value()) return false;
  auto& [name, service] = *services_.try_emplace(ServiceNameOf(instance->shown)).first;
  // A witness stays one, so many deaths share a reading. Times of an earlier term cannot be compared.
  const bool has_witness =
      kernel_.loop().Now() - service.life.read_at < std::min(kReadingLasts, clock_->counted()) &&
      service.life.of_enough > MissedAt(*times);
  if (!has_witness) Refresh(name, service);
  if (timer_ == nullptr) ReviewAfter(PauseBetweenReviews(0));
  if (IsDead(service.life, *instance, *times)) return true;
  service.due[id] = {instance};
  return false;
}

bool TtlWitnesses::WaitsForSiblings(storage::LeaseId id) {
  const CatalogInstancePtr instance = InstanceOf(id);
  const std::optional<Times> times = clock_->TimesOf(id);
  if (instance == nullptr || !times.has_value()) return false;
  Service& service = services_[ServiceNameOf(instance->shown)];
  service.due[id] = {.instance = instance, .waits_with_fleet = false};
  return Waits(service, *times);
}

void TtlWitnesses::ReviewAfter(absl::Duration pause) {
  timer_ = kernel_.loop().After(pause, [this] { Review(); });
}

void TtlWitnesses::Review() {
  size_t instances = awaited_ = 0;
  for (auto& [name, service] : services_) {
    if (service.due.empty()) continue;
    Refresh(name, service);
    instances += service.life.instances;
    for (auto each = service.due.begin(); each != service.due.end();) {
      const auto& [id, due] = *each;
      const std::optional<Times> times = clock_->TimesOf(id);
      const bool is_due = times.has_value() && times->deadline <= clock_->counted();
      const bool waits = is_due && !IsDead(service.life, *due.instance, *times) &&
                         (due.waits_with_fleet || Waits(service, *times));
      // Prepare the hold in time, because the lessor asks nobody at the end of the delay.
      if (waits && clock_->counted() > times->deadline + longest_delay_ - absl::Seconds(2))
        Waits(service, *times);
      if (waits && service.life.of_any > MissedAt(*times)) ++awaited_;
      if (is_due && !waits) clock_->Reconsider(id);
      each = waits ? std::next(each) : service.due.erase(each);
    }
    if (std::exchange(service.wants_hold, false) && !service.due.empty()) ProposeHold(name, service);
  }
  std::erase_if(services_, [now = kernel_.loop().Now()](const auto& each) {
    const Service& service = each.second;
    return service.due.empty() && !service.proposes_hold &&
           now > std::max(service.is_held_until, service.life.read_at + kReadingLasts);
  });
  services_.empty() ? timer_.reset() : ReviewAfter(PauseBetweenReviews(instances));
}

// Without this command, the instances would leave one by one, and return only with the last expiry.
void TtlWitnesses::ProposeHold(const ServiceName& name, Service& service) {
  if (std::exchange(service.proposes_hold, true)) return;
  const absl::Duration to_expire = absl::Seconds(2) + absl::Milliseconds(service.life.listed);
  internal::RegistryCommand command;
  internal::ExpectedFailures& expected = *command.mutable_expect_failures();
  *expected.mutable_key() = KeyOfGeneration(service.due.begin()->second.instance->shown);
  // Some may return meanwhile, and the others then need a period.
  expected.set_seconds(
      static_cast<uint32_t>(absl::ToInt64Seconds(to_expire + std::min(service.life.period, longest_delay_))));
  registry_.pacer().Propose(kernel_.own(), std::move(command),
                            lifetime_.Guard([this, name, to_expire](storage::Result&& result) {
                              Service& held = services_.at(name);
                              held.proposes_hold = false;
                              if (result.error == ClientError::kOk)
                                held.is_held_until = kernel_.loop().Now() + to_expire;
                            }));
}

}  // namespace cairn::server
