#include "client/bridge/markers.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/message_text.h"
#include "common/names/bridge.h"

namespace cairn::client::bridge {
namespace {

constexpr char kSinceKey[] = "cairn-bridge-since", kOtherSideKey[] = "cairn-bridge-other-side";
constexpr char kMoveKey[] = "cairn-bridge-move";
constexpr size_t kLongestMarkerValue = 500;  // Consul takes 512 bytes.

Instance NewMarker(const std::string& bridge, std::string id) {
  return {.node = absl::StrCat(kCopyPrefix, bridge_names::kService),
          .service = bridge_names::kService,
          .id = std::move(id),
          .address = "127.0.0.1",
          .metadata = {{bridge_names::kMark, bridge}},
          .mark = bridge};
}

std::string AnchorId(const std::string& bridge, bool of_cairn) {
  return (of_cairn ? bridge_names::kAnchorInCairn : bridge_names::kAnchorInOld) + bridge;
}

std::vector<const Instance*> MarkersOf(const Listing& listing, const std::string& bridge) {
  std::vector<const Instance*> markers;
  const auto found = listing.services.find(bridge_names::kService);
  if (found == listing.services.end()) return markers;
  for (const Instance& instance : *found->second) {
    if (instance.mark == bridge) markers.push_back(&instance);
  }
  return markers;
}

std::string ValueOf(const Instance& marker, const char* key) {
  const auto found = marker.metadata.find(key);
  return found == marker.metadata.end() ? "" : found->second;
}

// A restarted Eureka has lost its anchor too, but it has kept its address.
absl::Status CheckOtherSide(const Instance& anchor, const Registry& side, const Registry& other) {
  const std::string recorded = ValueOf(anchor, kOtherSideKey);
  const std::vector<std::string> known = absl::StrSplit(recorded, ','), given = other.addresses();
  if (std::ranges::find_first_of(given, known) != given.end()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      side.name(), " is already bridged to ", MessageText(recorded), ", and ", absl::StrJoin(given, ","),
      " knows nothing of that move. If it is the same registry, list one of its former addresses too. A "
      "second move needs its own --name"));
}

}  // namespace

std::string MoveIdOf(const Sides& sides) {
  const Instance* anchor = FindAnchor(sides.in_cairn, sides.bridge, /*of_cairn=*/true);
  if (anchor == nullptr) anchor = FindAnchor(sides.in_old, sides.bridge, /*of_cairn=*/false);
  return anchor == nullptr ? "" : ValueOf(*anchor, kMoveKey);
}

Instance NewAnchor(const std::string& bridge, const std::string& move_id, const Registry& side,
                   const Registry& other, absl::Time since) {
  Instance anchor = NewMarker(bridge, AnchorId(bridge, side.is_cairn()));
  anchor.metadata[kMoveKey] = move_id;
  anchor.metadata[kSinceKey] = std::to_string(absl::ToUnixSeconds(since));
  anchor.metadata[kOtherSideKey] = absl::StrJoin(other.addresses(), ",").substr(0, kLongestMarkerValue);
  return anchor;
}

const Instance* FindAnchor(const Listing& listing, const std::string& bridge, bool of_cairn) {
  for (const Instance* marker : MarkersOf(listing, bridge)) {
    if (marker->id == AnchorId(bridge, of_cairn)) return marker;
  }
  return nullptr;
}

absl::Time SinceOf(const Instance& anchor) {
  int64_t seconds = 0;
  return absl::SimpleAtoi(ValueOf(anchor, kSinceKey), &seconds) ? absl::FromUnixSeconds(seconds)
                                                                : absl::UnixEpoch();
}

Instance NewPulse(const std::string& bridge, const std::string& run_id, const std::string& problem) {
  Instance pulse = NewMarker(bridge, bridge_names::kPulse + run_id);
  if (!problem.empty())
    pulse.metadata[bridge_names::kProblem] = MessageText(problem.substr(0, kLongestMarkerValue - 20));
  return pulse;
}

std::vector<const Instance*> LivePulses(const Listing& listing, const std::string& bridge) {
  std::vector<const Instance*> pulses = MarkersOf(listing, bridge);
  std::erase_if(pulses, [](const Instance* marker) {
    return !marker->id.starts_with(bridge_names::kPulse) || !marker->is_healthy();
  });
  return pulses;
}

absl::Status CheckMoveHasName(const Sides& sides) {
  std::set<std::string> names;
  for (const Listing* listing : {&sides.in_old, &sides.in_cairn}) {
    listing->ForEach([&names](const Instance& instance) {
      if (!instance.is_original()) names.insert(MessageText(instance.mark));
    });
  }
  if (names.empty() || names.contains(sides.bridge)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "no move has the name ", sides.bridge, ": pass --name with one of ", absl::StrJoin(names, ", ")));
}

absl::Status CheckSidesBelongTogether(const Sides& sides) {
  if (FindAnchor(sides.in_old, sides.bridge, /*of_cairn=*/true) != nullptr ||
      FindAnchor(sides.in_cairn, sides.bridge, /*of_cairn=*/false) != nullptr)
    return absl::FailedPreconditionError(absl::StrCat("the two sides are swapped, or are one registry: --",
                                                      absl::AsciiStrToLower(sides.old.protocol()),
                                                      " names the old registry, and --to names cairn"));
  const Instance* in_old = FindAnchor(sides.in_old, sides.bridge, /*of_cairn=*/false);
  const Instance* in_cairn = FindAnchor(sides.in_cairn, sides.bridge, /*of_cairn=*/true);
  // With equal ids, the addresses may have changed. Two bridges that start together can write different ids.
  if (in_old != nullptr && in_cairn != nullptr && ValueOf(*in_old, kMoveKey) == ValueOf(*in_cairn, kMoveKey))
    return absl::OkStatus();
  absl::Status status;
  if (in_cairn != nullptr) status.Update(CheckOtherSide(*in_cairn, sides.cairn, sides.old));
  if (in_old != nullptr) status.Update(CheckOtherSide(*in_old, sides.old, sides.cairn));
  return status;
}

}  // namespace cairn::client::bridge
