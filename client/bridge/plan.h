// Turns two lists into the writes of one direction. docs/reference/bridge.md has the same rules.
//
// Thread safety: pure functions. All that they keep between calls is in the caller's Memory.
#ifndef CAIRN_CLIENT_BRIDGE_PLAN_H_
#define CAIRN_CLIENT_BRIDGE_PLAN_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/bridge/listing.h"

namespace cairn::client::bridge {

struct Rules {
  std::string bridge;  // its name
  Selection selection = {};
  absl::Duration settle = absl::Seconds(90);      // A doubtful removal waits so long.
  absl::Duration target_lag = absl::Seconds(10);  // The target lists a write within this time.
  // If it is false, an instance that the source does not list may still be alive.
  bool trusts_source = false;
  // Before that trust, a list with the anchor proves the end of an instance that such a list has shown.
  bool source_has_anchor = false;
  bool source_can_list_a_part = false;
  // The worst health with which an original in the target makes a copy of the same program needless.
  // Without a value, none does.
  std::optional<Health> suppresses_up_to = Health::kWarning;
};

struct Write {
  // In the order of urgency.
  enum class Kind : uint8_t { kUpdate, kAdd, kRemove };
  Kind kind = Kind::kAdd;
  Instance copy;
};

// The maps have the ids of copies as keys.
struct Memory {
  struct Done {
    Write write;
    absl::Time at;
  };
  struct Refusal {
    Write write;
    absl::Status why;
    absl::Time retry_at;
    absl::Duration pause;
  };
  struct Missing {
    absl::Time since;
    std::string service;
    bool is_of_mass_loss = false;  // It stays so when the others of that loss are resolved.
  };
  std::map<std::string, Done> recent;  // The target's list may not show these yet.
  std::map<std::string, Refusal> refused;
  std::map<std::string, Missing> missing;
  // The originals that were listed beside the anchor. Clear it when the source may have lost instances.
  std::set<std::string> seen;
};

// Returns the writes that make the target's copies match the source's originals, the most urgent first.
std::vector<Write> PlanWrites(const Listing& source, const Listing& target, const Rules& rules,
                              absl::Time now, Memory* memory);

// Adds the services that can need a write as time passes, although neither list has changed. A plan may
// leave out all other services that have not changed, unless the source can list a part.
void AddWaitingServices(const Memory& memory, std::set<std::string>* names);

// Notes the outcome of a write. UNAVAILABLE means that the target has not judged it. Returns true for a
// refusal that is news.
bool RecordWrite(Write write, const absl::Status& outcome, absl::Time now, Memory* memory);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_PLAN_H_
