#include "server/services/config/rollout/canaries.h"

#include <algorithm>

#include "absl/algorithm/container.h"
#include "server/services/config/limits.h"

namespace cairn::server {
namespace {

using internal::ConfigCanaries;
using internal::ConfigRunCounts;
using storage::config_limits::kCanaryNames;

// The hash may select too few clients of a large namespace, so names fill them up to this number.
constexpr uint64_t kNamesBesideHash = 10;

void AddRunCounts(const ConfigRunCounts& part, ConfigRunCounts& sum) {
  const google::protobuf::Reflection& access = *ConfigRunCounts::GetReflection();
  for (int i = 0; i < ConfigRunCounts::GetDescriptor()->field_count(); ++i) {
    const google::protobuf::FieldDescriptor* field = ConfigRunCounts::GetDescriptor()->field(i);
    if (field->type() == google::protobuf::FieldDescriptor::TYPE_UINT32)
      access.SetUInt32(&sum, field, access.GetUInt32(sum, field) + access.GetUInt32(part, field));
  }
  sum.set_shares(sum.shares() + part.shares());
  sum.mutable_unhealthy_ids()->MergeFrom(part.unhealthy_ids());
  sum.mutable_candidates()->MergeFrom(part.candidates());
}

uint64_t MeanShare(const ConfigRunCounts& counts) {
  return counts.clients() == 0 ? 0 : (counts.shares() + counts.clients() - 1) / counts.clients();
}

void NameCandidates(ConfigRunCounts counts, uint64_t wanted, ConfigCanaries& canaries) {
  auto& candidates = *counts.mutable_candidates();
  std::stable_sort(candidates.pointer_begin(), candidates.pointer_end(),
                   [](const auto* a, const auto* b) { return a->order() < b->order(); });
  for (auto next = candidates.begin(); next != candidates.end() && wanted > 0; ++next) {
    if (absl::c_linear_search(canaries.names(), next->name())) continue;
    if (canaries.names_size() == kCanaryNames) return;
    canaries.add_names(next->name());
    --wanted;
  }
}

void NameShare(const ConfigRunCounts& counts, uint64_t most, ConfigCanaries& canaries) {
  const uint64_t wanted = std::clamp<uint64_t>(counts.shares() / RolloutSelection::kAll, 1, most);
  NameCandidates(counts, wanted - std::min<uint64_t>(wanted, counts.clients() - counts.others()), canaries);
}

void NameStep(const RolloutGroups& groups, ConfigCanaries& canaries) {
  // Namespaces of one client form a pool. Otherwise they would all get the release in the first step.
  ConfigRunCounts pool;
  for (const auto& [hash, group] : groups.by_hash) {
    if (group.counts.clients() == 1) AddRunCounts(group.counts, pool);
    if (group.counts.clients() <= 1) continue;
    const bool is_large = group.counts.clients() >= config_limits::kHashFrom;
    if (is_large && canaries.hashed_groups_size() < kCanaryNames &&
        !absl::c_linear_search(canaries.hashed_groups(), hash))
      canaries.add_hashed_groups(hash);
    NameShare(group.counts, is_large ? kNamesBesideHash : config_limits::kHashFrom, canaries);
  }
  NameShare(pool, kCanaryNames, canaries);
}

}  // namespace

uint32_t RolloutGroup::Places(uint64_t share) const {
  return memory.size() == 0 || share == 0
             ? 0
             : std::max(static_cast<uint32_t>(memory.size() * share / RolloutSelection::kAll), 1U);
}

RolloutGroups::RolloutGroups(const std::vector<const internal::ConfigTotals*>& all_totals) {
  for (const internal::ConfigTotals* totals : all_totals) {
    fetchers.Add(*totals);
    had_clients = had_clients || totals->had_clients() || totals->progress().had_clients();
    was_applied = was_applied || totals->was_applied() || totals->progress().was_applied();
    for (const ConfigRunCounts& counts : totals->namespaces())
      AddRunCounts(counts, by_hash[counts.group()].counts);
    for (const internal::ConfigRunMemory& memory : totals->progress().namespaces())
      by_hash[memory.group()].memory = memory;
  }
  for (const auto& [hash, fetcher] : fetchers.by_hash()) {
    if (fetcher.has_counts()) AddRunCounts(fetcher.counts(), by_hash[fetcher.counts().group()].counts);
  }
  for (auto& [hash, group] : by_hash) {
    const ConfigRunCounts& counts = group.counts;
    internal::ConfigRunMemory& memory = group.memory;
    AddRunCounts(counts, all);
    crashed_without += memory.crashed_without();
    memory.set_group(hash);
    memory.set_size(std::max({memory.size(), counts.steady(), std::min(counts.lasting(), 1U)}));
    memory.set_share(std::max(memory.share(), static_cast<uint32_t>(MeanShare(counts))));
    memory.set_had_canary(memory.had_canary() || counts.canaries() + counts.rejecting() + counts.left() > 0);
    memory.set_had_instances(memory.had_instances() || counts.with_instance() > 0);
    memory.set_had_fetchers(memory.had_fetchers() || counts.fetching() > 0);
    memory.set_had_others(memory.had_others() || counts.without_instance() > 0);

    // A canary may have left before any count showed its share.
    if (memory.had_canary()) memory.set_share(std::max(memory.share(), 1U));
  }
}

std::optional<ConfigCanaries> ChooseCanaries(const ConfigNamespace& rollout, const RolloutGroups& groups) {
  const internal::ConfigRolloutRecord& record = rollout.head.rollout();
  if (!rollout.guard.names_canaries()) return std::nullopt;
  ConfigCanaries next = rollout.canaries;
  next.clear_places();
  if (!rollout.HasNamedStep()) {
    next.set_steps(record.step() + 1);
    next.set_step_serial(next.serial() + 1);
    next.clear_refilled_groups();
    NameStep(groups, next);
  } else if (rollout.selection->HasPercentage(record.step())) {
    for (const auto& [hash, group] : groups.by_hash) {
      if (group.needs_refill && !group.counts.candidates().empty() &&
          !absl::c_linear_search(next.refilled_groups(), hash)) {
        next.add_refilled_groups(hash);
        NameCandidates(group.counts, 1, next);
        continue;
      }
      const uint32_t places =
          group.Places(group.counts.clients() > 0 ? MeanShare(group.counts) : group.memory.share());
      if (!group.IsReached() || places <= group.counts.occupying() || rollout.UsesHash(hash)) continue;
      ConfigCanaries::Places& added = *next.add_places();
      added.set_group(hash);
      added.set_free(places - group.counts.occupying());
    }
  }
  next.set_hashes_all(std::max(next.names_size(), next.hashed_groups_size()) == kCanaryNames);
  if (next.SerializeAsString() == rollout.canaries.SerializeAsString()) return std::nullopt;
  next.set_rollout(record.id());
  next.set_serial(next.serial() + 1);
  return next;
}

}  // namespace cairn::server
