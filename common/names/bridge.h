// The names by which `cairn migrate bridge` marks what it registers. Members read them for `cairn doctor`.
#ifndef CAIRN_COMMON_NAMES_BRIDGE_H_
#define CAIRN_COMMON_NAMES_BRIDGE_H_

namespace cairn::bridge_names {

// The service of the bridge's own instances.
inline constexpr char kService[] = "cairn-bridge";
// Their ids begin with these. An anchor stays until `finish`, and a pulse has a TTL.
inline constexpr char kAnchorInCairn[] = "anchor-new-";
inline constexpr char kAnchorInOld[] = "anchor-old-";
inline constexpr char kPulse[] = "pulse-";

// Metadata. Everything that a bridge registers has its name under kMark.
inline constexpr char kMark[] = "cairn-bridge";
inline constexpr char kProblem[] = "cairn-bridge-problem";  // of a pulse

}  // namespace cairn::bridge_names

#endif  // CAIRN_COMMON_NAMES_BRIDGE_H_
