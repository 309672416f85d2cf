#include "server/services/health/check_witnesses.h"

#include <algorithm>
#include <utility>

#include "common/names/checks.h"
#include "server/services/listing/limits.h"
#include "server/services/listing/listed.h"

namespace cairn::server {
namespace {

// A sample stands for a larger service.
constexpr size_t kMostAsked = 128;
// The time from a sibling's timeout until its result arrives.
constexpr absl::Duration kResultArrives = absl::Milliseconds(200);
constexpr absl::Duration kVerdictLasts = absl::Seconds(2);

// Returns the check at this position if members run it, or else the first that they run.
const v1::Check* RunCheckOf(const CatalogInstance& instance, int position) {
  const auto& checks = instance.whole().checks();
  if (position < checks.size() && !checks[position].has_ttl()) return &checks[position];
  for (const v1::Check& check : checks) {
    if (!check.has_ttl()) return &check;
  }
  return nullptr;
}

}  // namespace

void CheckWitnesses::Search(const v1::Instance& failed, const std::string& check, raft::NodeId member,
                            absl::Duration silent_at, Done done) {
  const ServiceName name = ServiceNameOf(failed);
  Service& service = services_[name];
  if (service.has_newcomer) return done(absl::ZeroDuration());
  if (loop_.Now() < service.valid_until) return done(service.hold);
  if (service.witnessed_at >= silent_at) return done(absl::ZeroDuration());
  if (service.round != nullptr && service.round->began >= silent_at)
    return service.round->waiting.push_back(std::move(done));
  service.later.push_back(std::move(done));
  int position = 0;
  while (position < failed.checks_size() && failed.checks(position).id() != check) ++position;
  if (service.round == nullptr) Begin(name, member, position, failed.id());
}

void CheckWitnesses::Begin(const ServiceName& name, raft::NodeId member, int check,
                           const std::string& failed_id) {
  Service& service = services_[name];
  const auto round =
      std::make_shared<Round>(Round{name, member, check, loop_.Now(), std::exchange(service.later, {})});
  service.round = round;
  const CatalogService* known = catalog_.Find(name.name_space, name.service);
  if (known == nullptr || known->instances.size() < listing_limits::kFewestToHold) {
    round->needed = 0;
    return End(*round);
  }
  const size_t step = 1 + known->healthy / kMostAsked;
  size_t number = 0;
  round->needed = std::max<size_t>(listing_limits::LiveSiblingsNeeded(known->healthy) / step, 1);
  for (const auto& [id, instance] : known->instances) {
    if (!IsListedOnMerit(*instance)) continue;
    const v1::Check* same = RunCheckOf(*instance, check);
    if (same == nullptr) {
      round->needed = 0;  // No fault of the checks can remove this sibling.
      break;
    }
    if (id == failed_id || number++ % step != 0) continue;
    round->unasked.push_back(instance);
    round->timeout = std::max(round->timeout, TimeoutOf(*same));
    round->period =
        std::max(round->period, std::max(IntervalOf(*same) * 1.1, TimeoutOf(*same)) * FailingAfter(*same) +
                                    2 * TimeoutOf(*same));
  }
  if (round->needed == 0 || round->unasked.empty()) return End(*round);
  // Usually enough of these answer. Asking all at once would multiply the load when a whole zone is lost.
  Ask(round, 2 * round->needed);
  round->timer = loop_.After(round->timeout / 2, [this, weak = std::weak_ptr(round)] {
    const std::shared_ptr<Round> slow = weak.lock();
    Ask(slow, kMostAsked);
    slow->timer = loop_.After(slow->timeout + kResultArrives, [this, weak] { End(*weak.lock()); });
  });
}

void CheckWitnesses::Ask(const std::shared_ptr<Round>& round, size_t count) {
  for (; count > 0 && !round->unasked.empty(); --count, round->unasked.pop_back()) {
    const CatalogInstance& sibling = *round->unasked.back();
    auto target =
        std::make_shared<ProbeTarget>(TargetOfCheck(sibling.whole(), *RunCheckOf(sibling, round->check)));
    target->service += "witnesses";  // They get their own turn, and do not wait behind the dead.
    target->expires_in_queue = true;
    ++round->under_way;
    runs_.Run(round->member, KeyOfGeneration(sibling.shown), std::move(target),
              [this, weak = std::weak_ptr(round)](const ProbeResult& result) {
                const std::shared_ptr<Round> open = weak.lock();
                if (open == nullptr) return;
                if (storage::IsHealthy(result.state)) {
                  ++open->passed;
                } else {
                  Ask(open, 1);
                }
                if (open->passed >= open->needed || (--open->under_way == 0 && open->unasked.empty()))
                  End(*open);
              });
  }
}

// The caller keeps `round` alive.
void CheckWitnesses::End(Round& round) {
  Service& service = services_[round.name];
  service.round = nullptr;
  // Without any witness, the hold must last until the siblings have failed too. The last resort then takes
  // over.
  const absl::Duration hold = round.passed >= round.needed ? absl::ZeroDuration()
                              : round.passed > 0           ? longest_delay_
                                                           : round.period + absl::Seconds(2);
  service.hold = hold;
  // A round that needs no witness shows nothing about the network.
  if (round.passed > 0 && hold == absl::ZeroDuration()) service.witnessed_at = round.began;
  if (hold != absl::ZeroDuration()) service.witnessed_at = listing_limits::kNever;
  service.kept_until =
      std::max(service.kept_until, loop_.Now() + round.period + round.timeout + kVerdictLasts);
  if (hold != absl::ZeroDuration()) {
    service.valid_until = loop_.Now() + kVerdictLasts;
    for (Done& done : std::exchange(service.later, {})) round.waiting.push_back(std::move(done));
  }
  if (!service.later.empty()) Begin(round.name, round.member, round.check, "");
  for (const Done& done : round.waiting) done(hold);
}

bool CheckWitnesses::HasNewcomer(const ServiceName& name) const {
  const auto service = services_.find(name);
  return service != services_.end() && service->second.has_newcomer;
}

void CheckWitnesses::OnChanged(const InstanceChanged& change) {
  if (services_.empty() || change.after == nullptr || !IsListedOnMerit(*change.after)) return;
  if (change.before != nullptr && change.before->shown.state() != v1::INSTANCE_STATE_STARTING &&
      change.before->shown.state() != v1::INSTANCE_STATE_CRITICAL)
    return;
  const auto found = services_.find(ServiceNameOf(change.after->shown));
  if (found == services_.end()) return;
  Service& service = found->second;
  if (service.round != nullptr || service.hold != absl::ZeroDuration()) service.has_newcomer = true;
}

void CheckWitnesses::Tick() {
  std::erase_if(services_, [this](const auto& each) {
    return each.second.round == nullptr && each.second.kept_until < loop_.Now();
  });
}

}  // namespace cairn::server
