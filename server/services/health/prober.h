// Runs a check once.
//
// Thread safety: called on the core loop's thread; calls back there.
#ifndef CAIRN_SERVER_SERVICES_HEALTH_PROBER_H_
#define CAIRN_SERVER_SERVICES_HEALTH_PROBER_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::server {

struct ProbeTarget {
  std::string host;  // a name or an address
  uint16_t port = 0;
  cairn::v1::Check check;  // its kind counts
  absl::Duration timeout;
  bool is_silent = false;         // the run before got no answer in time: others need not wait behind it
  std::string service = {};       // Services take turns.
  bool expires_in_queue = false;  // Nobody needs the result if the run has had to wait for `timeout`.
  std::string name_in_url = {};   // see HttpCheckRequest::StandInFor
};

// What a member lacks when its checks begin late.
enum class Shortage : uint8_t { kProcessor, kDescriptors, kMemory, kNameLookups, kPorts };

struct CheckDelay {
  absl::Duration time;
  Shortage shortage = Shortage::kProcessor;
};

struct ProbeResult {
  cairn::v1::InstanceState state = cairn::v1::INSTANCE_STATE_CRITICAL;  // PASSING, WARNING, CRITICAL
  std::string note;                                                     // what was answered, in one line
  bool timed_out = false;                                               // there was no answer in time
  bool port_closed = false;                                             // the target refused the connection
  bool no_route = false;  // the name or the connection failed otherwise
  bool ran = true;        // false: this member could not ask, which says nothing of the instance
  absl::Duration waited;  // until it began, because too many others were under way
  absl::Duration took;    // from then on
  Shortage shortage = Shortage::kProcessor;  // the likely reason if it has waited, or did not run

  // The fault may lie between this member and the instance.
  bool unreachable() const { return state == cairn::v1::INSTANCE_STATE_CRITICAL && (timed_out || no_route); }
};

class Prober {
 public:
  virtual ~Prober() = default;
  // Calls `done` once, in a later turn, and never after the prober's end. The target's timeout counts
  // from the run's beginning, without any wait for a thread that looks up names.
  virtual void Probe(std::shared_ptr<const ProbeTarget> target,
                     absl::AnyInvocable<void(ProbeResult)> done) = 0;
  // Of the runs that have not begun yet.
  virtual CheckDelay LongestWait() const { return {}; }
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HEALTH_PROBER_H_
