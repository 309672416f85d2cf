// Schedules a drive for the earliest time that a part waits for.

#ifndef CAIRN_SERVER_CORE_NODE_DRIVE_TIMER_H_
#define CAIRN_SERVER_CORE_NODE_DRIVE_TIMER_H_

#include <memory>

#include "server/core/node/node_part.h"

namespace cairn::server {

class DriveTimer {
 public:
  explicit DriveTimer(NodeContext& context) : context_(context) {}

  // Returns false if `time` has come. Otherwise a drive follows by then, in which the part must ask again.
  bool WaitsUntil(absl::Duration time) {
    const absl::Duration left = time - context_.loop.Now();
    if (left <= absl::ZeroDuration()) return false;
    if (timer_ != nullptr && due_ <= time) return true;
    due_ = time;
    timer_ = context_.loop.After(left, [this] {
      timer_.reset();
      context_.ScheduleDrive();
    });
    return true;
  }
  void Cancel() { timer_.reset(); }

 private:
  NodeContext& context_;
  std::unique_ptr<Timer> timer_;
  absl::Duration due_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_DRIVE_TIMER_H_
