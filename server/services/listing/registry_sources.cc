#include "server/services/listing/registry_sources.h"

#include <algorithm>
#include <vector>

#include "server/services/listing/listed.h"

namespace cairn::server {

// The lessor hears of a change after the catalog, so it still has the former leases.
void RegistrySources::OnChanged(const InstanceChanged& change) {
  if (change.before == nullptr) return;
  const Lessor& lessor = *kernel_.lessor();
  const auto before = HeartbeatLeasesOf(*change.before);
  if (change.after != nullptr && before == HeartbeatLeasesOf(*change.after)) return;
  bool was_silent = false;
  for (const int64_t lease : before) {
    revived_.erase(lease);
    const std::optional<LeaseTimes> times = lessor.TimesOf(storage::LeaseId(lease));
    was_silent = was_silent || lease == 0 || (times.has_value() && lessor.counted() >= times->deadline);
  }
  if (!was_silent || change.after == nullptr || kernel_.leader() != kernel_.self()) return;
  for (const int64_t lease : HeartbeatLeasesOf(*change.after)) revived_.insert(lease);
}

CatalogInstancePtr RegistrySources::InstanceOf(storage::LeaseId id) {
  const std::string_view leased = kernel_.store().SoleKeyOfLease(id);
  if (leased.empty() || !registry_.ready()) return nullptr;
  const std::string key = storage::InstanceKeyOfLeased(leased);
  storage::InstanceName name;
  return storage::ParseInstanceKey(key, &name)
             ? registry_.FindInstance(name.name_space, name.service, name.id)
             : nullptr;
}

ServiceLife RegistrySources::ReadLife(const ServiceName& name) {
  const Lessor& lessor = *kernel_.lessor();
  const CatalogService* service = registry_.catalog().Find(name.name_space, name.service);
  if (service == nullptr) return {};
  ServiceLife life{.instances = service->instances.size(), .listed = service->healthy};
  std::vector<SignsOfLife> signs;
  for (const auto& [id, instance] : service->instances) {
    if (!IsListedOnMerit(*instance)) continue;
    const auto leases = HeartbeatLeasesOf(*instance);
    // Nothing can cut off an instance without heartbeats.
    if (leases.empty()) life.enough_seen_at = absl::InfiniteDuration();
    std::optional<LeaseTimes> first_due;
    for (const int64_t lease : leases) {
      std::optional<LeaseTimes> times = lessor.TimesOf(storage::LeaseId(lease));
      if (!times.has_value()) continue;
      if (revived_.contains(lease)) times->returned_at = std::max(times->returned_at, times->granted_at);
      if (!first_due.has_value() || times->deadline < first_due->deadline) first_due = times;
    }
    if (!first_due.has_value()) continue;
    const SignsOfLife& own = signs.emplace_back(*first_due);
    life.period = std::max(life.period, first_due->ttl);
    life.all_due_at = std::max(life.all_due_at, first_due->deadline);
    const bool is_first_life = instance->shown.generation() == instance->shown.create_revision() &&
                               own.returned_at == listing_limits::kNever;
    if (is_first_life && own.granted_at > life.newest.granted_at) life.newest = own;
  }
  // An instance that has just returned proves nothing for one period, because its siblings may need that
  // long.
  std::erase_if(signs,
                [&](const SignsOfLife& own) { return lessor.counted() < own.returned_at + life.period; });
  for (const SignsOfLife& own : signs) life.any_seen_at = std::max(life.any_seen_at, own.seen_at);
  if (const size_t needed = listing_limits::LiveSiblingsNeeded(life.listed); needed <= signs.size()) {
    const auto last = signs.begin() + static_cast<ptrdiff_t>(needed - 1);
    std::ranges::nth_element(signs, last, std::greater(), &SignsOfLife::seen_at);
    life.enough_seen_at = std::max(life.enough_seen_at, last->seen_at);
  }
  return life;
}

void RegistrySources::ProposeHold(const v1::Instance& instance, absl::Duration time,
                                  const std::function<void(bool is_stored)>& done) {
  internal::RegistryCommand command;
  *command.mutable_expect_failures()->mutable_key() = KeyOfGeneration(instance);
  command.mutable_expect_failures()->set_seconds(static_cast<uint32_t>(absl::ToInt64Seconds(time)));
  registry_.pacer().Propose(kernel_.own(), std::move(command),
                            [done](storage::Result&& result) { done(result.error == ClientError::kOk); });
}

}  // namespace cairn::server
