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
// Lookups show a caller if they span the first time, with no pause of the second.
constexpr int64_t kShortestLookupsMs = 5'000;
constexpr int64_t kCallerStaysMs = 2 * kMinuteInMs;
// Members tell each other of their callers every few seconds. A caller also needs time to return after a
// restart.
constexpr int64_t kWantedForMs = 30'000;
// A service that runs on with fewer instances may have been scaled down by killing them.
constexpr int64_t kSmallerServiceIsNormalAfterMs = 15 * kMinuteInMs;
constexpr int64_t kUnwantedServiceEndsAfterMs = kMinuteInMs * 60 * 24;
// These take 2 MiB. Beyond half of them, the losses that nobody misses go first.
constexpr size_t kMostLosses = 16'000;
// Some losses of each further service still fit.
constexpr size_t kLossesOfFullTable = kMostLosses + 4'000;

std::string LookupKey(std::string_view name_space, std::string_view service) {
  std::string key = std::string(name_space).append(1, '\0').append(service);
  absl::AsciiStrToLower(&key);
  return key;
}

}  // namespace

void ServiceLosses::Forget(Service& service, const std::string& id) { losses_ -= service.losses.erase(id); }

void ServiceLosses::OnInstanceEvent(const v1::Event& event, int64_t time_ms) {
  const v1::ServiceEvent& change = event.service();
  if ((!event.is_failure() && services_.empty()) || change.namespace_() == kConsulNodes) return;
  const ServiceName name{change.namespace_(), change.service()};
  auto entry = services_.find(name);
  if (event.is_failure()) {
    if (losses_ >= (entry == services_.end() ? kLossesOfFullTable : kMostLosses)) return;
    losses_ +=
        services_[name].losses.insert_or_assign(change.id(), Loss{change.revision(), time_ms}).second ? 1 : 0;
    return;
  }
  if (entry == services_.end()) return;
  Service& service = entry->second;
  if (change.kind() == v1::ServiceEvent::KIND_FLOOD) {
    // The events that it stands for may have ended any loss.
    if (change.healthy() > 0) losses_ -= std::exchange(service.losses, {}).size();
  } else if (change.kind() == v1::ServiceEvent::KIND_REMOVED) {
    if (!event.automatic()) Forget(service, change.id());
  } else if (storage::IsHealthy(change.state()) && change.kind() != v1::ServiceEvent::KIND_HELD &&
             (!storage::IsHealthy(change.previous_state()) ||
              change.kind() == v1::ServiceEvent::KIND_REPLACED)) {
    const bool is_new = !storage::IsHealthy(change.previous_state()) && !service.losses.contains(change.id());
    Forget(service, is_new ? std::string(service.losses.begin()->first) : change.id());
  }
  if (service.losses.empty()) services_.erase(entry);
}

void ServiceLosses::OnLookup(std::string_view name_space, std::string_view service, int64_t now_ms) {
  const auto entry = lookups_.find(LookupKey(name_space, service));
  if (entry == lookups_.end()) return;
  if (now_ms - entry->second.last_ms > kCallerStaysMs) entry->second.first_ms = now_ms;
  entry->second.last_ms = now_ms;
}

void ServiceLosses::OnWanted(const ServiceName& name, int64_t now_ms) {
  if (const auto entry = services_.find(name); entry != services_.end()) entry->second.wanted_ms = now_ms;
}

bool ServiceLosses::HasCallers(const ServiceName& name, int64_t now_ms) const {
  const auto entry = lookups_.find(LookupKey(name.name_space, name.service));
  return entry != lookups_.end() && now_ms - entry->second.last_ms <= kCallerStaysMs &&
         entry->second.last_ms - entry->second.first_ms >= kShortestLookupsMs;
}

ServiceLosses::Judgement ServiceLosses::Judge(const Catalog& catalog,
                                              const std::function<bool(const ServiceName&)>& is_watched,
                                              int64_t now_ms) {
  Judgement judgement;
  absl::flat_hash_map<std::string, Lookups> lookups;
  for (auto entry = services_.begin(); entry != services_.end();) {
    const ServiceName& name = entry->first;
    Service& service = entry->second;
    const CatalogService* listed = catalog.Find(name.name_space, name.service);
    const bool is_wanted_here = is_watched(name) || HasCallers(name, now_ms);
    if (is_wanted_here) service.wanted_ms = now_ms;
    Verdict verdict{name, listed == nullptr ? 0 : HealthyOnMerit(*listed), 0,
                    now_ms - service.wanted_ms < kWantedForMs};

    losses_ -= std::erase_if(service.losses, [&](const auto& each) {
      const auto& [id, loss] = each;
      // The journal can have another member's copy of a change that this member has not applied yet.
      if (loss.revision > catalog.revision().value()) return false;
      const CatalogInstance* instance = catalog.FindInstance(name.name_space, name.service, id);
      if (instance != nullptr && (IsListedOnMerit(*instance) || IsTakenOutByHand(instance->shown)))
        return true;
      if (instance == nullptr && verdict.healthy > 0 &&
          now_ms - loss.time_ms > kSmallerServiceIsNormalAfterMs)
        return true;
      if (instance == nullptr && !verdict.is_wanted)
        return losses_ > kMostLosses / 2 ||
               now_ms - std::max(loss.time_ms, service.wanted_ms) > kUnwantedServiceEndsAfterMs;
      ++verdict.lost;
      verdict.since_ms = std::max(verdict.since_ms, loss.time_ms);
      return false;
    });

    if (service.losses.size() > verdict.healthy) {
      const std::string key = LookupKey(name.name_space, name.service);
      lookups[key] = lookups_[key];
      if (is_wanted_here) judgement.wanted_here.push_back(name);
    }
    if (verdict.lost > verdict.healthy) judgement.failing.push_back(std::move(verdict));
    entry = service.losses.empty() ? services_.erase(entry) : std::next(entry);
  }
  lookups_ = std::move(lookups);
  return judgement;
}

}  // namespace cairn::server
