// How the syncs of the log went: what a write waits for.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_TELEMETRY_SYNC_STATS_H_
#define CAIRN_SERVER_TELEMETRY_SYNC_STATS_H_

#include "absl/time/time.h"
#include "server/telemetry/histogram.h"
#include "server/telemetry/recent_durations.h"

namespace cairn::server {

struct SyncStats {
  DurationHistogram all;
  RecentDurations recent;

  void Add(absl::Duration took) {
    all.Add(took);
    recent.Add(took);
  }
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_TELEMETRY_SYNC_STATS_H_
