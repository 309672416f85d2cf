// The bridge's own instances. Each side has an anchor, which proves that its list is not a fresh or filtered
// one. Each running bridge has a pulse in cairn.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_BRIDGE_MARKERS_H_
#define CAIRN_CLIENT_BRIDGE_MARKERS_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/bridge/listing.h"
#include "client/bridge/registry.h"

namespace cairn::client::bridge {

// Both sides, with one whole list of each.
struct Sides {
  std::string bridge;  // its name
  Registry& old;
  Registry& cairn;
  Listing in_old = {}, in_cairn = {};
};

// Both anchors of one move have the same id. Returns "" if there is no anchor yet.
std::string MoveIdOf(const Sides& sides);
// The anchor for `side`. It names the servers of the `other` side.
Instance NewAnchor(const std::string& bridge, const std::string& move_id, const Registry& side,
                   const Registry& other, absl::Time since);
// Returns null if the list has none.
const Instance* FindAnchor(const Listing& listing, const std::string& bridge, bool of_cairn);
// When the anchor's registry was last found without one.
absl::Time SinceOf(const Instance& anchor);

// An empty `problem` means that all is well.
Instance NewPulse(const std::string& bridge, const std::string& run_id, const std::string& problem);
std::vector<const Instance*> LivePulses(const Listing& listing, const std::string& bridge);

// FAILED_PRECONDITION: the anchors show that the sides are equal, swapped, or belong to another move.
absl::Status CheckSidesBelongTogether(const Sides& sides);
// FAILED_PRECONDITION: the sides have moves, but none with this name.
absl::Status CheckMoveHasName(const Sides& sides);

}  // namespace cairn::client::bridge

#endif  // CAIRN_CLIENT_BRIDGE_MARKERS_H_
