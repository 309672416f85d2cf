// What the rules of dynamic configuration allow. docs/reference/limits.md lists the limits for users: change
// both.
#ifndef CAIRN_STORAGE_TABLES_CONFIG_LIMITS_H_
#define CAIRN_STORAGE_TABLES_CONFIG_LIMITS_H_

#include <cstddef>
#include <cstdint>

namespace cairn::storage::config_limits {

inline constexpr size_t kReleaseBytes = 8 << 20;  // of keys and values
inline constexpr size_t kReleaseItems = 10'000;
inline constexpr size_t kDraftBytes = 2 * kReleaseBytes;
inline constexpr size_t kDraftEdits = 2 * kReleaseItems;
inline constexpr size_t kDrafts = 16;
inline constexpr int kParents = 8;
inline constexpr size_t kAncestors = 32;

// Parts. One changed item costs a write of at most kPartBytes beside itself.
inline constexpr size_t kPartBytes = 64 << 10;
// From level 15 on, a part of a smaller release has this share of it, or else the least size.
inline constexpr size_t kPartsOfRelease = 32;
inline constexpr size_t kLeastPartBytes = 8 << 10;
// An edited part is joined with the next one if both have less than this share of a part's size.
inline constexpr size_t kJoinedPartsShare = 4;

inline constexpr uint32_t kReleasesKept = 100;
// Releases that one publication drops from history at most.
inline constexpr int kDropped = 64;
inline constexpr size_t kRejectionsKept = 5;
// Releases from the oldest that is in use on: what a child has pinned, and what is behind the current one.
inline constexpr uint64_t kReleasesInUse = 10'000;
// Drafts whose edits a deletion leaves to the sweep. Beyond that it removes edits itself.
inline constexpr int kLeftoverDrafts = 64;
// One sweep of a deleted namespace ends with the release that reaches this many parts. A release has no more
// parts than items, and few of them: some 130 of 8 MiB. Of drafts, a sweep takes the edits of one.
inline constexpr size_t kSweptParts = 2'000;

// The ids of lost clients, and of unhealthy instances, that a rollout shows.
inline constexpr size_t kIdsKept = 5;
inline constexpr size_t kCanariesShown = 20;
inline constexpr int kCanaryNames = 1'000;  // of one rollout

inline constexpr size_t kProtections = 256;
inline constexpr int kEditors = 16;  // of one draft
inline constexpr int kEmergenciesKept = 16;
inline constexpr int kCommitsKept = 512;

}  // namespace cairn::storage::config_limits

#endif  // CAIRN_STORAGE_TABLES_CONFIG_LIMITS_H_
