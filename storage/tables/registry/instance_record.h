// How instances of services stand in the system space, and what is shown of one.
//
// Thread safety: pure functions.
#ifndef CAIRN_STORAGE_TABLES_REGISTRY_INSTANCE_RECORD_H_
#define CAIRN_STORAGE_TABLES_REGISTRY_INSTANCE_RECORD_H_

#include <string>
#include <string_view>

#include "proto/cairn/v1/registry.pb.h"
#include "proto/internal/registry.pb.h"
#include "storage/ports/types.h"

namespace cairn::storage {

// The first byte of every key of a table.
inline constexpr char kInstanceTable = 'i';
inline constexpr char kHealthPlanTable = 'H';  // one record, with no more to its key
inline constexpr char kServiceCountTable = 'N';
inline constexpr char kQuietTable = 'Q';
inline constexpr char kFlapTable = 'F';
inline constexpr char kCriticalTable = 'X';
inline constexpr char kTtlCheckTable = 'T';
inline constexpr char kLastResortTable = 'L';
inline constexpr char kRemovedTable = 'D';

// So begins the note of a node's maintenance. A colon and a reason may follow.
inline constexpr std::string_view kNodeMaintenance = "Maintenance mode is enabled for this node";

// The parts of a key. None of them is empty or holds a zero byte.
struct InstanceName {
  std::string_view name_space;
  std::string_view service;
  std::string_view id;
};

std::string InstanceKeyOf(const InstanceName& name);
// What the keys of all instances of a service begin with; of a namespace, when `service` is empty.
std::string InstancePrefix(std::string_view name_space, std::string_view service);
// Of the service's count, and of the instance's quiet time.
std::string ServiceCountKeyOf(std::string_view name_space, std::string_view service);
std::string QuietKeyOf(const InstanceName& name);
std::string QuietKeyOfInstance(std::string_view instance_key);
// The key of the instance whose quiet time `quiet_key` names.
std::string InstanceKeyOfQuiet(std::string_view quiet_key);
// A key as that of an instance of the service that a count's key names.
std::string InstanceKeyOfCount(std::string_view count_key);
// Of the time for which one of the instance's checks has been critical.
std::string CriticalKeyOf(std::string_view instance_key, std::string_view check);
// Of the time to live of a check that its owner reports.
std::string TtlCheckKeyOf(std::string_view instance_key, std::string_view check);
// The key of a check's count of changes (flap_damping.h).
std::string FlapKeyOf(std::string_view instance_key, std::string_view check);
// The instance's key, and the check's id, of a key that one of the three made.
std::string InstanceKeyOfCheck(std::string_view check_key);
std::string_view CheckIdOfKey(std::string_view check_key);
// The instance's key for any key that the registry attaches to a lease.
std::string InstanceKeyOfLeased(std::string_view key);
// The parts point into `key`. False: it is no key of this table.
bool ParseInstanceKey(std::string_view key, InstanceName* name);

// PASSING or WARNING.
inline bool IsHealthy(cairn::v1::InstanceState state) {
  return state == cairn::v1::INSTANCE_STATE_PASSING || state == cairn::v1::INSTANCE_STATE_WARNING;
}

// Whether nobody has reported the check for the whole of its TTL; of an instance: it or one of its checks.
bool HasRunOut(const cairn::internal::CheckRecord& check);
bool HasRunOut(const cairn::internal::InstanceRecord& record);
// The worst of what is reported by those whose TTL has not run out: of the instance itself and of its checks.
cairn::v1::InstanceState OwnState(const cairn::internal::InstanceRecord& record);

// What the instance says of itself, or CRITICAL when its TTL has run out.
cairn::v1::InstanceState TtlState(const cairn::internal::InstanceRecord& record);

// The worst of what the instance says of itself, TTL and checks. From good to bad: PASSING, WARNING,
// STARTING, CRITICAL.
cairn::v1::InstanceState TrueState(const cairn::internal::InstanceRecord& record);

// True if `a` is worse than `b` in that order.
bool IsWorse(cairn::v1::InstanceState a, cairn::v1::InstanceState b);

// CRITICAL during a maintenance, or else the state that was set by hand, if there is one.
cairn::v1::InstanceState SetStateOf(const cairn::internal::InstanceRecord& record);
bool IsDecidedByHand(const cairn::internal::InstanceRecord& record);
// True if a drain or a state is from below level 15. The record's note is then its reason.
bool HasOldDecision(const cairn::internal::InstanceRecord& record);
// The details of all decisions, including those.
cairn::internal::InstanceOverrides OverridesOf(const cairn::internal::InstanceRecord& record);

// Draining stands above what was set by hand, that above what it is held in, and that above TrueState.
cairn::v1::InstanceState ShownState(const cairn::internal::InstanceRecord& record);

// The serialized cairn.v1.Instance: what the owner said, then what the registry says (messages of protobuf
// may be concatenated; the later value of a field counts). The catalog adds an edit and the host's state.
std::string EncodeInstance(const cairn::internal::InstanceRecord& record, Revision mod_revision);

// Returns the check with this id in a list of CheckRecords, or null.
template <typename Records>
auto FindCheck(Records* checks, const std::string& id) -> decltype(&*checks->begin()) {
  for (auto& check : *checks) {
    if (check.id() == id) return &check;
  }
  return nullptr;
}

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_TABLES_REGISTRY_INSTANCE_RECORD_H_
