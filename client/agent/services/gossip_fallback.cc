#include "client/agent/services/gossip_fallback.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "client/registry_client.h"

namespace cairn::agent {
namespace {

bool HasSameTarget(const v1::Instance& one, const v1::Instance& other) {
  return client::TargetOf(one).value_or("") == client::TargetOf(other).value_or("");
}

}  // namespace

void SetHealth(v1::Instance& instance, v1::InstanceState state, const std::string& note, bool held) {
  instance.set_state(state);
  instance.set_draining(state == v1::INSTANCE_STATE_DRAINING);
  instance.set_expired(false);
  instance.set_note(note);
  instance.set_held(held);
}

std::optional<v1::InstanceState> ImposedStateOf(const v1::Instance& registered) {
  if (registered.draining()) return v1::INSTANCE_STATE_DRAINING;
  if (registered.set_state() != v1::INSTANCE_STATE_UNSPECIFIED) return registered.set_state();
  return std::nullopt;
}

void GossipFallback::NoteOwners(const Instances& cached, const Instances& gossiped) {
  std::erase_if(owned_, [&cached](const auto& each) {
    const v1::Instance* instance = cached.Find(each.first);
    return instance == nullptr || instance->generation() != each.second;
  });
  for (const v1::Instance& each : gossiped) {
    if (const v1::Instance* instance = cached.Find(each.id())) owned_[each.id()] = instance->generation();
  }
}

GossipFallback::Instances GossipFallback::Merge(const Instances& cached, const Instances& gossiped,
                                                bool may_add) const {
  std::vector<v1::Instance> merged(cached.begin(), cached.end());
  for (v1::Instance& instance : merged) {
    if (ImposedStateOf(instance) || !owned_.contains(instance.id())) continue;
    const v1::Instance* current = gossiped.Find(instance.id());
    if (current == nullptr) {
      SetHealth(instance, v1::INSTANCE_STATE_CRITICAL, "its agent no longer announces it", /*held=*/false);
    } else if (HasSameTarget(instance, *current)) {
      // As in the registry, a restart of the agent does not take an instance out of use.
      if (current->state() != v1::INSTANCE_STATE_STARTING)
        SetHealth(instance, current->state(), current->note(), current->held());
    } else if (may_add) {
      instance = *current;
    } else {
      SetHealth(instance, v1::INSTANCE_STATE_CRITICAL, "its agent announces another address", /*held=*/false);
    }
  }
  for (const v1::Instance& instance : gossiped) {
    if (may_add && cached.Find(instance.id()) == nullptr) merged.push_back(instance);
  }
  // Gossip does not know of the instances that no agent owns, so it may hold others beside them.
  if (std::ranges::none_of(merged,
                           [](const v1::Instance& each) { return client::IsHealthy(each) && !each.held(); }))
    return Instances(std::move(merged));
  for (v1::Instance& instance : merged) {
    if (instance.held())
      SetHealth(instance, v1::INSTANCE_STATE_CRITICAL, "its agent does not answer", /*held=*/false);
  }
  return Instances(std::move(merged));
}

}  // namespace cairn::agent
