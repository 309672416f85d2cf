// What the four-letter words and the metrics report about the clients' traffic.
//
// Thread safety: value types.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_TRAFFIC_H_
#define CAIRN_SERVER_API_ZOOKEEPER_TRAFFIC_H_

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "common/zookeeper/codes.h"

namespace cairn::zookeeper {

// The times from the proposal of a connection's writes to their result.
struct CommandTimes {
  void Add(absl::Duration time) {
    min = count++ == 0 ? time : std::min(min, time);
    max = std::max(max, time);
    sum += time;
    last = time;
  }

  uint64_t count = 0;
  absl::Duration sum;
  absl::Duration min;
  absl::Duration max;
  absl::Duration last;
};

// Counted since the member's start.
struct HubStats {
  uint64_t received = 0;  // frames
  uint64_t sent = 0;      // frames, including events
  uint64_t events = 0;
  uint64_t dropped = 0;  // connections that the member has closed with a line in its log
  CommandTimes commands;
};

struct ConnectionStats {
  uint64_t received = 0;
  uint64_t sent = 0;
  CommandTimes commands = {};
  absl::Duration opened_at = {};  // by the loop's clock
  absl::Duration sent_at = {};
  Op last_op = Op::kError;  // kError until the first request
  int32_t last_xid = 0;
  int64_t last_zxid = 0;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_TRAFFIC_H_
