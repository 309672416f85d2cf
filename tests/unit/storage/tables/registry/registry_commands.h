// Commands of the registry, short to write.
#ifndef CAIRN_TESTS_UNIT_STORAGE_TABLES_REGISTRY_REGISTRY_COMMANDS_H_
#define CAIRN_TESTS_UNIT_STORAGE_TABLES_REGISTRY_REGISTRY_COMMANDS_H_

#include <cstdint>
#include <string>

#include "proto/cairn/v1/registry.pb.h"
#include "proto/internal/command.pb.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/registry/registry_rules.h"

namespace cairn::storage {

using cairn::internal::RegistryCommand;
using State = cairn::v1::InstanceState;

inline constexpr State kNone = cairn::v1::INSTANCE_STATE_UNSPECIFIED;
inline constexpr State kStarting = cairn::v1::INSTANCE_STATE_STARTING;
inline constexpr State kPassing = cairn::v1::INSTANCE_STATE_PASSING;
inline constexpr State kWarning = cairn::v1::INSTANCE_STATE_WARNING;
inline constexpr State kCritical = cairn::v1::INSTANCE_STATE_CRITICAL;
inline constexpr State kDraining = cairn::v1::INSTANCE_STATE_DRAINING;

inline std::string KeyOfInstance(const std::string& id) { return InstanceKeyOf({"default", "web", id}); }

template <typename Change>
Change* About(Change* change, const std::string& id, int64_t generation) {
  change->mutable_key()->set_namespace_("default");
  change->mutable_key()->set_service("web");
  change->mutable_key()->set_id(id);
  change->mutable_key()->set_generation(generation);
  return change;
}

inline RegistryCommand RegisterCommand(const std::string& id, uint32_t ttl_s,
                                       const std::string& address = "10.0.0.1",
                                       State state = cairn::v1::INSTANCE_STATE_UNSPECIFIED) {
  cairn::v1::Instance spec;
  spec.set_namespace_("default");
  spec.set_service("web");
  spec.set_id(id);
  spec.set_address(address);
  RegistryCommand command;
  auto* change = About(command.mutable_register_(), id, 0);
  change->set_spec(spec.SerializeAsString());
  change->set_ttl_s(ttl_s);
  change->set_state(state);
  return command;
}
inline RegistryCommand DeregisterCommand(const std::string& id, int64_t generation = 0) {
  RegistryCommand command;
  About(command.mutable_deregister(), id, generation);
  return command;
}
inline RegistryCommand DrainCommand(const std::string& id, const std::string& note = "",
                                    int64_t generation = 0) {
  RegistryCommand command;
  About(command.mutable_drain(), id, generation)->set_note(note);
  return command;
}
inline RegistryCommand EndDrainCommand(const std::string& id) {
  RegistryCommand command;
  About(command.mutable_drain(), id, 0)->set_cancel(true);
  return command;
}
inline RegistryCommand StatusCommand(const std::string& id, State state, const std::string& note = "",
                                     int64_t generation = 0) {
  RegistryCommand command;
  auto* change = About(command.mutable_set_status(), id, generation);
  change->set_state(state);
  change->set_note(note);
  return command;
}
inline RegistryCommand ReportCommand(const std::string& id, State state, const std::string& note = "",
                                     int64_t generation = 0) {
  RegistryCommand command;
  auto* change = About(command.mutable_report(), id, generation);
  change->set_state(state);
  change->set_note(note);
  return command;
}

inline RegistryCommand PlanCommand(uint64_t epoch, uint32_t floor_percent = 0) {
  RegistryCommand command;
  command.mutable_health_plan()->set_epoch(epoch);
  command.mutable_health_plan()->add_member_ids(1);
  command.mutable_health_plan()->set_floor_percent(floor_percent);
  return command;
}
inline RegistryCommand ResultCommand(const std::string& id, const std::string& check, State state,
                                     int64_t generation, uint64_t epoch = 1) {
  RegistryCommand command;
  auto* result = About(command.mutable_check_result(), id, generation);
  result->set_check(check);
  result->set_state(state);
  result->set_note("because");
  result->set_epoch(epoch);
  return command;
}

inline cairn::internal::Command Replicated(const RegistryCommand& change) { return CommandOf(change); }
inline cairn::internal::Command ExpireCommand(int64_t lease, uint64_t term = 1) {
  cairn::internal::Command command;
  command.mutable_lease_expire()->set_term(term);
  command.mutable_lease_expire()->add_ids(lease);
  return command;
}

}  // namespace cairn::storage

#endif  // CAIRN_TESTS_UNIT_STORAGE_TABLES_REGISTRY_REGISTRY_COMMANDS_H_
