#include "tests/unit/storage/tables/registry/registry_model.h"

#include <algorithm>
#include <tuple>

#include "absl/strings/ascii.h"

namespace cairn::storage {

using cairn::internal::InstanceKey;
using cairn::internal::RegistryCommand;
using cairn::v1::INSTANCE_STATE_UNSPECIFIED;

namespace {

const InstanceKey& KeyOf(const RegistryCommand& command) {
  if (command.has_register_()) return command.register_().key();
  if (command.has_deregister()) return command.deregister().key();
  if (command.has_drain()) return command.drain().key();
  if (command.has_set_status()) return command.set_status().key();
  return command.report().key();
}

auto Visible(const RegistryModel::Instance& i) {
  return std::tuple(i.reported, i.by_hand, i.draining, i.expired, i.note, i.generation);
}

}  // namespace

ClientError RegistryModel::Apply(const RegistryCommand& command, int64_t revision, bool* changed) {
  *changed = true;
  const std::string& id = KeyOf(command).id();
  if (command.has_register_()) {
    const auto& registration = command.register_();
    Instance instance;
    instance.said.ParseFromString(registration.spec());
    instance.said.set_ttl_s(registration.ttl_s());
    instance.said.set_remove_after_s(registration.ttl_s() * 3);
    if (registration.state() != INSTANCE_STATE_UNSPECIFIED) instance.reported = registration.state();
    instance.generation = instance.created = instance.changed = revision;
    if (const auto known = instances_.find(id); known != instances_.end()) {
      instance.created = known->second.created;
      instance.by_hand = known->second.by_hand;
      if (instance.by_hand != INSTANCE_STATE_UNSPECIFIED) instance.note = known->second.note;
      instance.quiet = known->second.quiet || (known->second.expired && registration.ttl_s() > 0);
    }
    if (registration.ttl_s() > 0) GrantLease(&instance);
    instances_[id] = instance;
    return ClientError::kOk;
  }

  *changed = false;
  const auto found = instances_.find(id);
  if (found == instances_.end()) return ClientError::kInstanceNotFound;
  Instance& instance = found->second;
  const int64_t generation = KeyOf(command).generation();
  if (generation != 0 && generation != instance.generation) return ClientError::kInstanceReplaced;
  if (command.has_deregister()) {
    *changed = true;
    instances_.erase(found);
    return ClientError::kOk;
  }

  const auto before = Visible(instance);
  if (command.has_drain() && command.drain().cancel()) {
    if (instance.draining) instance.note = command.drain().note();
    instance.draining = false;
  } else if (command.has_drain()) {
    instance.note = command.drain().note();
    instance.draining = true;
  } else if (command.has_set_status()) {
    const bool clears_nothing = instance.by_hand == INSTANCE_STATE_UNSPECIFIED &&
                                command.set_status().state() == INSTANCE_STATE_UNSPECIFIED;
    if (!clears_nothing) instance.note = command.set_status().note();
    instance.by_hand = command.set_status().state();
  } else {
    const auto& report = command.report();
    if (report.state() != INSTANCE_STATE_UNSPECIFIED && report.state() != instance.reported) {
      instance.reported = report.state();
      if (!instance.draining && instance.by_hand == INSTANCE_STATE_UNSPECIFIED) instance.note = report.note();
    }
    if (instance.expired) {
      GrantLease(&instance);
      instance.kept_back ^= instance.quiet;
      instance.quiet = true;
    }
    instance.expired = false;
  }
  *changed = Visible(instance) != before;
  if (*changed) instance.changed = revision;
  return ClientError::kOk;
}

bool RegistryModel::Expire(const std::string& id, uint64_t lease, int64_t revision) {
  const auto found = instances_.find(id);
  if (found == instances_.end() || found->second.lease != lease) return false;
  if (found->second.expired) {
    instances_.erase(found);
    return true;
  }
  found->second.expired = true;
  found->second.kept_back ^= found->second.quiet;
  found->second.changed = revision;
  GrantLease(&found->second);
  return true;
}

size_t RegistryModel::leases() const {
  return quiet_times() +
         static_cast<size_t>(std::count_if(instances_.begin(), instances_.end(),
                                           [](const auto& i) { return i.second.lease != 0; }));
}

size_t RegistryModel::quiet_times() const {
  return static_cast<size_t>(
      std::count_if(instances_.begin(), instances_.end(), [](const auto& i) { return i.second.quiet; }));
}

cairn::v1::Instance RegistryModel::Shown(const Instance& instance) {
  cairn::v1::Instance shown = instance.said;
  shown.set_state(instance.expired != instance.kept_back ? cairn::v1::INSTANCE_STATE_CRITICAL
                                                         : instance.reported);
  if (instance.by_hand != INSTANCE_STATE_UNSPECIFIED) shown.set_state(instance.by_hand);
  if (instance.draining) shown.set_state(cairn::v1::INSTANCE_STATE_DRAINING);
  shown.set_set_state(instance.by_hand);
  shown.set_draining(instance.draining);
  shown.set_expired(instance.expired);
  shown.set_note(instance.note);
  const auto add = [&](cairn::v1::InstanceDecision::Kind kind, const std::string& summary) {
    cairn::v1::InstanceDecision& decision = *shown.add_decisions();
    decision.set_kind(kind);
    decision.set_summary(summary);
    decision.set_reason(instance.note);
  };
  if (instance.draining) add(cairn::v1::InstanceDecision::KIND_DRAIN, "drained");
  if (instance.by_hand != INSTANCE_STATE_UNSPECIFIED) {
    const std::string name = absl::AsciiStrToLower(cairn::v1::InstanceState_Name(instance.by_hand));
    add(cairn::v1::InstanceDecision::KIND_STATE, "set to " + name.substr(name.rfind('_') + 1));
  }
  shown.set_generation(instance.generation);
  shown.set_create_revision(instance.created);
  shown.set_mod_revision(instance.changed);
  return shown;
}

}  // namespace cairn::storage
