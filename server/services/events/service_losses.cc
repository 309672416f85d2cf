#include "server/services/events/service_losses.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "server/services/history/event_words.h"
#include "server/services/listing/listed.h"
#include "server/services/registry/registry.h"

namespace cairn::server {
namespace {

constexpr int64_t kMinuteInMs = 60'000;
// Lookups show a caller if there are so many of them, over so long, and without a longer pause.
constexpr uint32_t kFewestLookups = 4;
constexpr int64_t kShortestLookupsMs = 5'000;
constexpr int64_t kCallerStaysMs = 2 * kMinuteInMs;
constexpr int64_t kStartFailsAfterMs = 5 * kMinuteInMs;
// Eureka's clients fetch all services at once, so no service has callers of its own.
constexpr int64_t kUnplannedLossCountsForMs = 60 * kMinuteInMs;
// Members tell each other of their callers every few seconds. A caller also needs time to return after a
// restart.
constexpr int64_t kWantedForMs = 30'000;
// A service that runs on with fewer instances may have been scaled down by killing them.
constexpr int64_t kSmallerServiceIsNormalAfterMs = 15 * kMinuteInMs;
constexpr int64_t kUnwantedServiceEndsAfterMs = kMinuteInMs * 60 * 24;
// A program that fails at its start may register, and deregister as it ends.
constexpr int64_t kSuccessorCountsAfterMs = 10'000;
constexpr int64_t kRestartTakesMs = 5 * kMinuteInMs;
constexpr size_t kMostVacancies = 100;
// A job that has ended stays listed until the registry removes it.
constexpr int64_t kJobLeavesWithinMs = 5 * kMinuteInMs;
// These take 2 MiB, or 16 MiB if each has its own service. Beyond half of them, the losses that nobody misses
// go first.
constexpr size_t kMostLosses = 16'000;
// Some losses of each further service still fit.
constexpr size_t kLossesOfFullTable = kMostLosses + 4'000;

bool ExpiresSoon(const v1::Instance& instance) {
  const int64_t after_s =
      instance.remove_after_s() != 0 ? instance.remove_after_s() : int64_t{3} * instance.ttl_s();
  return instance.expired() && after_s > 0 && 1000 * after_s < kJobLeavesWithinMs;
}

std::string LookupKey(std::string_view name_space, std::string_view service) {
  std::string key = std::string(name_space).append(1, '\0').append(service);
  absl::AsciiStrToLower(&key);
  return key;
}

}  // namespace

void ServiceLosses::OnInstanceEvent(const v1::Event& event, int64_t time_ms) {
  const v1::ServiceEvent& change = event.service();
  const bool may_add = event.is_failure() || change.state() == v1::INSTANCE_STATE_CRITICAL;
  if ((!may_add && services_.empty()) || change.namespace_() == kConsulNodes) return;
  const ServiceName name{change.namespace_(), change.service()};
  auto entry = services_.find(name);
  const size_t most = !event.is_failure()        ? kMostLosses / 2
                      : entry == services_.end() ? kLossesOfFullTable
                                                 : kMostLosses;
  if (may_add ? entries_ >= most : entry == services_.end()) return;
  if (entry == services_.end()) entry = services_.try_emplace(name).first;
  Service& service = entry->second;
  entries_ -= service.losses.size() + service.starts.size();
  Learn(service, event, time_ms);
  entries_ += service.losses.size() + service.starts.size();
  if (service.empty()) services_.erase(entry);
}

// It also runs before each event, so that the journal's replay after a start ends the same losses.
void ServiceLosses::ForgetOld(Service& service, uint32_t healthy, int64_t time_ms) {
  std::erase_if(service.successors,
                [&](const auto& each) { return time_ms - each.second.time_ms > kSuccessorCountsAfterMs; });
  std::erase_if(service.vacancies, [&](int64_t since_ms) { return time_ms - since_ms > kRestartTakesMs; });
  std::erase_if(service.losses, [&](const auto& each) {
    return each.second.is_removed && healthy > 0 &&
           time_ms - each.second.time_ms > kSmallerServiceIsNormalAfterMs;
  });
}

void ServiceLosses::LearnArrival(Service& service, const v1::ServiceEvent& change, bool was_failing,
                                 int64_t time_ms) {
  auto lost = service.losses.find(change.id());
  if (lost == service.losses.end()) {
    if (storage::IsHealthy(change.previous_state())) return;
    if (!service.vacancies.empty()) return service.vacancies.pop_back();
    lost = service.losses.begin();
    if (lost == service.losses.end()) return;
  }
  if (was_failing && (lost->first != change.id() || lost->second.is_removed))
    service.successors[change.id()] = {lost->first, lost->second, time_ms};
  service.losses.erase(lost);
}

void ServiceLosses::Learn(Service& service, const v1::Event& event, int64_t time_ms) {
  const v1::ServiceEvent& change = event.service();
  const Loss loss{change.revision(), time_ms, event.is_surely_unplanned(), false,
                  change.kind() == v1::ServiceEvent::KIND_REMOVED};
  // The leader's sum of a flood can arrive after later changes.
  if (change.kind() == v1::ServiceEvent::KIND_FLOOD && change.revision() < service.revision) return;
  service.revision = change.revision();
  const bool was_healthy = storage::IsHealthy(change.previous_state());
  const uint32_t healthy_before = std::exchange(service.healthy, change.healthy());
  // One pass a second is enough, also when thousands of instances fail together.
  if (std::exchange(service.learned_ms, time_ms) / 1000 != time_ms / 1000)
    ForgetOld(service, healthy_before, time_ms);
  const bool was_failing = service.losses.size() > healthy_before;
  if (change.kind() == v1::ServiceEvent::KIND_FLOOD) {
    // It may hide deregistrations, and instances that have taken the place of lost ones.
    for (auto& [id, each] : service.losses) each.is_doubtful |= change.healthy() > 0 && !each.is_removed;
    for (uint32_t each = healthy_before; each < change.healthy() && !service.losses.empty(); ++each)
      service.losses.erase(service.losses.begin());
  } else if (event.is_failure()) {
    service.successors.erase(change.id());
    service.losses[change.id()] = loss;
  } else if (storage::IsHealthy(change.state())) {
    if (change.kind() == v1::ServiceEvent::KIND_HELD) return;
    service.starts.erase(change.id());
    if (!was_healthy || change.kind() == v1::ServiceEvent::KIND_REPLACED)
      LearnArrival(service, change, was_failing, time_ms);
  } else if (auto successor = service.successors.extract(change.id()); !successor.empty()) {
    service.losses[successor.mapped().lost_id] = successor.mapped().loss;
  } else {
    if (was_healthy && service.vacancies.size() < kMostVacancies) service.vacancies.push_back(time_ms);
    if (event.is_taken_out()) service.losses.erase(change.id());
    if (change.kind() == v1::ServiceEvent::KIND_REMOVED) {
      service.starts.erase(change.id());
      if (!event.automatic()) service.losses.erase(change.id());
      if (const auto lost = service.losses.find(change.id()); lost != service.losses.end())
        lost->second.is_removed = true;
    } else if (change.state() == v1::INSTANCE_STATE_CRITICAL && !service.losses.contains(change.id())) {
      service.starts.try_emplace(change.id(), loss);
    }
    // A planned stop begins no trouble. But if a failed instance stays, callers may be left with nothing
    // else.
    while (was_healthy && !was_failing && service.losses.size() > change.healthy()) {
      service.starts.try_emplace(service.losses.begin()->first, loss);
      service.losses.erase(service.losses.begin());
    }
    if (!was_healthy || change.healthy() > 0) return;
    for (auto& [id, start] : service.starts) start.time_ms = time_ms;
  }
}

void ServiceLosses::OnLookup(std::string_view name_space, std::string_view service, int64_t now_ms) {
  const auto entry = lookups_.find(LookupKey(name_space, service));
  if (entry == lookups_.end()) return;
  Lookups& lookups = entry->second;
  if (now_ms - lookups.last_ms > kCallerStaysMs) lookups = {now_ms, now_ms};
  lookups.longest_pause_ms = std::max(lookups.longest_pause_ms, now_ms - lookups.last_ms);
  // One lookup can ask several times, as DNS does for two kinds of address.
  if (lookups.count == 0 || now_ms / 1000 != lookups.last_ms / 1000) ++lookups.count;
  lookups.last_ms = now_ms;
}

void ServiceLosses::OnWanted(const ServiceName& name, int64_t now_ms) {
  if (const auto entry = services_.find(name); entry != services_.end()) entry->second.wanted_ms = now_ms;
}

bool ServiceLosses::HasCallers(const ServiceName& name, int64_t now_ms) const {
  const auto entry = lookups_.find(LookupKey(name.name_space, name.service));
  if (entry == lookups_.end()) return false;
  const Lookups& lookups = entry->second;
  return lookups.count >= kFewestLookups && lookups.last_ms - lookups.first_ms >= kShortestLookupsMs &&
         now_ms - lookups.last_ms <=
             std::clamp(2 * lookups.longest_pause_ms, kShortestLookupsMs, kCallerStaysMs);
}

void ServiceLosses::CountLosses(Service& service, const Catalog& catalog, int64_t now_ms,
                                Verdict* verdict) const {
  const auto has_ended = [&](const std::string& id, Loss& loss) {
    // The journal can have another member's copy of a change that this member has not applied yet.
    if (loss.revision > catalog.revision().value()) return false;
    const CatalogInstance* instance =
        catalog.FindInstance(verdict->name.name_space, verdict->name.service, id);
    const int64_t age_ms = now_ms - loss.time_ms;
    if (instance != nullptr) {
      if (IsListedOnMerit(*instance) || IsOutOnPurpose(instance->shown)) return true;
      loss.is_doubtful = false;
      if (!verdict->is_wanted && !loss.is_surely_unplanned && age_ms < kJobLeavesWithinMs &&
          ExpiresSoon(instance->shown))
        return false;
    } else if (loss.is_doubtful || (verdict->healthy > 0 && age_ms > kSmallerServiceIsNormalAfterMs)) {
      return true;
    } else if (!verdict->is_wanted && !(loss.is_surely_unplanned && age_ms < kUnplannedLossCountsForMs)) {
      return entries_ > kMostLosses / 2 ||
             now_ms - std::max(loss.time_ms, service.wanted_ms) > kUnwantedServiceEndsAfterMs;
    }
    ++verdict->lost;
    verdict->since_ms = std::max(verdict->since_ms, loss.time_ms);
    return false;
  };
  for (auto each = service.losses.begin(); each != service.losses.end();)
    each = has_ended(each->first, each->second) ? service.losses.erase(each) : std::next(each);
}

size_t ServiceLosses::CountStarts(Service& service, const Catalog& catalog, int64_t now_ms,
                                  Verdict* verdict) {
  size_t late = 0;
  std::erase_if(service.starts, [&](const auto& each) {
    const auto& [id, start] = each;
    if (start.revision > catalog.revision().value() || now_ms - start.time_ms < kStartFailsAfterMs)
      return false;
    const CatalogInstance* instance =
        catalog.FindInstance(verdict->name.name_space, verdict->name.service, id);
    if (instance == nullptr || IsListedOnMerit(*instance) || IsOutOnPurpose(instance->shown)) return true;
    ++late;
    return false;
  });
  if (verdict->healthy == 0 && verdict->is_wanted && verdict->lost == 0)
    verdict->lost = static_cast<uint32_t>(late);
  return late;
}

ServiceLosses::Judgement ServiceLosses::Judge(const Catalog& catalog,
                                              const std::function<bool(const ServiceName&)>& is_watched,
                                              int64_t now_ms) {
  Judgement judgement;
  absl::flat_hash_map<std::string, Lookups> lookups;
  size_t entries = 0;
  for (auto entry = services_.begin(); entry != services_.end();) {
    const ServiceName& name = entry->first;
    Service& service = entry->second;
    const CatalogService* listed = catalog.Find(name.name_space, name.service);
    const bool is_wanted_here = is_watched(name) || HasCallers(name, now_ms);
    if (is_wanted_here) service.wanted_ms = now_ms;
    Verdict verdict{name, listed == nullptr ? 0 : HealthyOnMerit(*listed), 0,
                    now_ms - service.wanted_ms < kWantedForMs};
    ForgetOld(service, verdict.healthy, now_ms);
    CountLosses(service, catalog, now_ms, &verdict);
    const size_t late_starts = CountStarts(service, catalog, now_ms, &verdict);
    if (service.losses.size() > verdict.healthy || (verdict.healthy == 0 && late_starts > 0)) {
      const std::string key = LookupKey(name.name_space, name.service);
      lookups[key] = lookups_[key];
      if (is_wanted_here) judgement.wanted_here.push_back(name);
    }
    if (verdict.lost > verdict.healthy) judgement.failing.push_back(std::move(verdict));
    entries += service.losses.size() + service.starts.size();
    entry = service.empty() ? services_.erase(entry) : std::next(entry);
  }
  entries_ = entries;
  lookups_ = std::move(lookups);
  return judgement;
}

}  // namespace cairn::server
