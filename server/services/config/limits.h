// The limits of dynamic configuration at its doors; those of the rules: storage/tables/config/limits.h.
// docs/reference/limits.md lists them for users: change both.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_LIMITS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_LIMITS_H_

#include <cstddef>
#include <cstdint>

#include "absl/time/time.h"

namespace cairn::server::config_limits {

// --- Names and texts ---
inline constexpr size_t kNamePartBytes = 64;  // tenant, environment, application, draft
inline constexpr size_t kKeyBytes = 1024;
inline constexpr size_t kValueBytes = 1 << 20;
inline constexpr size_t kSchemaBytes = 256 << 10;
inline constexpr size_t kAuthorBytes = 128;
inline constexpr size_t kCommentBytes = 4096;
inline constexpr size_t kReasonBytes = 1024;
inline constexpr size_t kClientIdBytes = 256;
inline constexpr size_t kClientNameBytes = 128;
inline constexpr size_t kLabels = 64;
inline constexpr size_t kLabelKeyBytes = 128;
inline constexpr size_t kLabelValueBytes = 1024;
inline constexpr size_t kZoneBytes = 128;
inline constexpr size_t kRunIdBytes = 64;
inline constexpr size_t kVersionBytes = 8 << 10;

// --- Rollouts ---
inline constexpr int kSteps = 32;
inline constexpr int kSelectors = 16;
inline constexpr int kCidrs = 64;
inline constexpr int kZones = 64;
inline constexpr uint32_t kMaxGuardWindowS = 86'400;
// Clients of one member that rejected a rollout's target and may have gone since.
inline constexpr size_t kRejectionsRemembered = 1'000;
// The runs that a member remembers for one rollout, with those that have ended. It exceeds kWatches.
inline constexpr size_t kRunsRemembered = 300'000;
// A member names this many clients in each list of its totals.
inline constexpr size_t kGoneNamed = 1'000;
// From then on they count: who only changed members is back by then.
inline constexpr absl::Duration kTakenForGone = absl::Seconds(5);
// Of how many clients that left it another member is told in a second that they are here by now.
inline constexpr size_t kTakenBackAtOnce = kGoneNamed;
inline constexpr uint32_t kMaxBakeS = 7 * 86'400;
// A client that has left is lost after this time. It covers a client's timeout and its move to another
// member.
inline constexpr absl::Duration kTakenForLost = absl::Seconds(15);
// A member remembers this many runs that have closed in order.
inline constexpr size_t kClosedRemembered = 20'000;
// For this much of a step that the clock has begun, a promotion must name the step.
inline constexpr uint64_t kFreshStepMs = 5'000;
inline constexpr uint32_t kMaxDeadlineS = 30 * 86'400;
// From this many clients on, the hash selects a namespace's share well enough.
inline constexpr size_t kHashFrom = 100;
// A starting client waits at most this long for a place among the canaries. It then gets the base.
inline constexpr absl::Duration kWaitForPlace = absl::Seconds(2);
inline constexpr size_t kMetricQueryBytes = 4096;
inline constexpr size_t kGuardBytes = 64 << 10;

// --- Protections ---
inline constexpr int kPipelineUsers = 16;
// An undo passes over at most this many releases that have changed no value, or only secrets.
inline constexpr int kReleasesSkippedByUndo = 100;
inline constexpr absl::Duration kEmergencyShownFor = absl::Hours(24);

// --- Clients that only fetch ---
inline constexpr size_t kFetchesRemembered = 50'000;  // pairs of a namespace and an address
inline constexpr absl::Duration kFetchCountsFor = absl::Hours(24);

// --- Counts of clients ---
inline constexpr int kReasonsShown = 5;
inline constexpr int kReasonsInAnswer = 500;  // of one member, for all namespaces of a list
// Kubernetes restarts a failing container at least every five minutes.
inline constexpr absl::Duration kDepartedCountsFor = absl::Minutes(10);

// --- History ---
inline constexpr uint32_t kReleases = 1'000;
inline constexpr uint64_t kMaxAgeS = 100ull * 366 * 86'400;

// --- One call ---
inline constexpr int kKeys = 1'000;
inline constexpr uint32_t kListDefault = 1'000;
inline constexpr uint32_t kList = 10'000;
inline constexpr uint32_t kHistoryDefault = 20;
inline constexpr uint32_t kHistory = 1'000;
inline constexpr size_t kDiffBytes = 4 << 20;

// --- Waiting ---
inline constexpr absl::Duration kReadTimeLimit = absl::Seconds(5);
inline constexpr absl::Duration kMemberTimeLimit = absl::Seconds(1);
// So long a publication without a base waits for others of its namespace at this member, and then is tried on
// top of what is published by way of other members.
inline constexpr absl::Duration kPublishTimeLimit = absl::Seconds(5);
inline constexpr absl::Duration kWatchAheadTimeLimit = absl::Seconds(10);

// --- One member ---
inline constexpr size_t kWatches = 200'000;
inline constexpr size_t kWaitingReads = 50'000;
inline constexpr size_t kWaitingChecks = 100;        // of documents; each holds its request
inline constexpr size_t kWaitingPublications = 100;  // for others of their namespaces; each holds its request
// Configurations that are kept put together though nobody watches them.
inline constexpr size_t kViewCacheBytes = 64 << 20;
inline constexpr size_t kViewsKept = 4'096;
inline constexpr size_t kRecordBytesKept = 8 << 20;  // what releases are made of: some 20,000 usual ones

// --- Watches ---
inline constexpr size_t kResponseBytes = 1'000'000;  // of a part: below 4 MiB with one item of 1 MiB on top
inline constexpr absl::Duration kProgressInterval = absl::Seconds(60);

}  // namespace cairn::server::config_limits

#endif  // CAIRN_SERVER_SERVICES_CONFIG_LIMITS_H_
