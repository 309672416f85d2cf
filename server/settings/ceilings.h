// What --max-connections and --max-waiting-requests mean for a port or an API, whose defaults differ.
//
// A waiting request holds its connection. A tenth of the connections therefore stays free for other calls,
// and a ceiling that is not set moves if the other one needs that.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SETTINGS_CEILINGS_H_
#define CAIRN_SERVER_SETTINGS_CEILINGS_H_

#include <algorithm>
#include <cstddef>

#include "server/settings/options.h"

namespace cairn::server {

constexpr size_t MostWaitingOf(size_t connections) { return connections * 9 / 10; }
constexpr size_t FewestConnectionsFor(size_t waiting) { return (waiting * 10 + 8) / 9; }

inline size_t MaxConnections(const Options& options, size_t by_default) {
  if (options.max_connections != 0) return options.max_connections;
  return std::max(by_default, FewestConnectionsFor(options.max_waiting_requests));
}

inline size_t MaxWaiting(const Options& options, size_t by_default) {
  if (options.max_waiting_requests != 0) return options.max_waiting_requests;
  return options.max_connections == 0 ? by_default
                                      : std::min(by_default, MostWaitingOf(options.max_connections));
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SETTINGS_CEILINGS_H_
