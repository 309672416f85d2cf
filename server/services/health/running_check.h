// The checks that one member runs.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_RUNNING_CHECK_H_
#define CAIRN_SERVER_SERVICES_HEALTH_RUNNING_CHECK_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "proto/internal/registry.pb.h"
#include "server/loop/ports.h"
#include "server/services/health/port_users.h"
#include "server/services/health/prober.h"
#include "server/services/health/streak.h"

namespace cairn::server {

// What a member knows about a check that could not reach its instance. Only UnreachableChecks changes it.
struct CheckDoubt {
  enum class Stage : uint8_t {
    kNone,
    kAsking,             // A second member and the siblings are being asked.
    kAskingAfterAnswer,  // The same, but the instance has answered meanwhile.
    kConfirmed,          // They were asked, and the instance has not answered since.
  };
  bool is_asking() const { return stage == Stage::kAsking || stage == Stage::kAskingAfterAnswer; }

  Stage stage = Stage::kNone;
  absl::Duration asked_at = -absl::InfiniteDuration();
  raft::NodeId helper;           // It runs the check, because this member cannot reach the instance.
  bool is_blind = false;         // This member has failed again since the helper took over.
  bool tries_again = false;      // Such a run is under way.
  bool was_unreachable = false;  // in the last failed run
  std::unique_ptr<Timer> last_chance;
};

// One check of one of this member's instances.
struct RunningCheck {
  std::shared_ptr<const ProbeTarget> target;
  uint64_t fingerprint = 0;
  absl::Duration interval;
  uint32_t passing_after = 1;
  uint32_t failing_after = 1;
  Streak streak;
  cairn::v1::InstanceState decided = cairn::v1::INSTANCE_STATE_UNSPECIFIED;
  std::string note;
  bool port_closed = false;  // in the run that `decided` comes from
  absl::Duration due;        // when the next run is meant to begin
  struct Skipped {
    absl::Duration since;  // when the first of them was due
    Shortage shortage;
  };
  std::optional<Skipped> skipped;  // the last runs, if this member could not do them
  bool under_way = false;
  bool proposing = false;
  std::unique_ptr<Timer> timer;

  absl::Duration passed_at;  // the last time; an estimate until this member has seen it
  bool has_passed = false;   // at this member, since the instance's last registration
  // Since `passed_at`: when a run has first found the port closed, or the check has failed by timeouts.
  std::optional<absl::Duration> gone_at;
  // The check passes again after the program was gone. A newcomer may answer it, and not have registered yet.
  std::optional<PortUsers::Death> recent_death;
  // The middle of the last run that reached nothing. At its start, a live instance may just have been slow.
  absl::Duration silent_at;
  CheckDoubt doubt;
};
using RunningCheckPtr = std::shared_ptr<RunningCheck>;

struct CheckedInstance {
  internal::InstanceKey Key() const {
    internal::InstanceKey key;
    key.set_namespace_(name_space);
    key.set_service(service);
    key.set_id(id);
    key.set_generation(generation);
    return key;
  }

  std::string name_space;
  std::string service;
  std::string id;
  int64_t generation = 0;
  bool address_is_taken = false;                  // as in the catalog
  std::optional<absl::Duration> port_free_since;  // Since then, no other instance has had the taken port.
  std::map<std::string, RunningCheckPtr> checks;  // by id
};
using CheckedInstances = std::map<std::string, CheckedInstance>;  // by key of the record

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_RUNNING_CHECK_H_
