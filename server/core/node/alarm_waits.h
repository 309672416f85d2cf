// Delays a command that an alarm would refuse, until a linearizable barrier confirms the alarm.
// This member may not have applied a disarm that another member has already answered.
//
// Later commands wait behind a delayed one, so that a caller's commands keep their order.
#ifndef CAIRN_SERVER_CORE_NODE_ALARM_WAITS_H_
#define CAIRN_SERVER_CORE_NODE_ALARM_WAITS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "server/core/node/reads.h"

namespace cairn::server {

class AlarmWaits : NodePart {
 public:
  // Proposes a command, or refuses it for good.
  using Next = std::function<void(const Caller&, internal::Command&, Kernel::Done&&)>;

  AlarmWaits(NodeContext& context, Reads& reads, Next next)
      : NodePart(context), reads_(reads), next_(std::move(next)) {}

  // True if the command must go through Add(). The member's own commands raise and clear the alarms.
  bool Delays(const Caller& caller, const internal::Command& command) const {
    return (!waiting_.empty() || store().CheckAlarms(command) != ClientError::kOk) && !caller.is_member();
  }
  void Add(const Caller& caller, internal::Command command, Kernel::Done done);
  // Ends waits that last too long. A full disk can keep this member from passing the barrier.
  void Tick(absl::Duration now);

 private:
  struct Waiting {
    uint64_t number = 0;
    bool needs_barrier = false;
    size_t bytes = 0;
    absl::Duration deadline;
    Caller caller;
    internal::Command command;
    Kernel::Done done;
  };

  // Passes on the commands up to `number`, and those behind them that need no barrier.
  void Release(uint64_t number);

  Reads& reads_;
  const Next next_;
  std::deque<Waiting> waiting_;
  uint64_t added_ = 0;
  size_t bytes_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_ALARM_WAITS_H_
