// Decides when a leader appends its queued commands. An entry costs each member a sync and several wake-ups,
// however few commands it holds.
//
// A command that finds no entry in flight is appended at once, so a lone client never waits. Commands that
// arrive while an entry is in flight share the next entry. If only a few have arrived when the quorum
// answers, they wait for more, at most as long as the quorum took.

#ifndef CAIRN_SERVER_CORE_NODE_ENTRY_PACER_H_
#define CAIRN_SERVER_CORE_NODE_ENTRY_PACER_H_

#include <cstddef>
#include <optional>

#include "server/core/node/drive_timer.h"
#include "server/core/node/log_writer.h"

namespace cairn::server {

class EntryPacer : NodePart {
 public:
  EntryPacer(NodeContext& context, const LogWriter& log_writer)
      : NodePart(context), log_writer_(log_writer) {}

  // True if the queued commands must wait. A drive follows when the wait ends. `queued` counts a forwarded
  // batch as one command.
  bool Waits(size_t queued);
  // The leader has appended the queued commands as the last entry of its log.
  void OnAppended();
  // The log may be shorter now. Commands must not wait for an entry that no longer exists.
  void Reset();

 private:
  const LogWriter& log_writer_;
  raft::LogIndex appended_;
  absl::Duration appended_at_;
  bool overlapped_ = false;              // A command has arrived while `appended_` was in flight.
  std::optional<absl::Duration> round_;  // the time in which `appended_` committed
  DriveTimer timer_{context_};
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_ENTRY_PACER_H_
