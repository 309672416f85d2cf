// Checks the rights of writes and of other calls that do not read keys, before they start.
//
// A refusal is final only after a linearizable barrier, because this member may not have applied a new right
// yet.
#ifndef CAIRN_SERVER_CORE_NODE_CALL_CHECKS_H_
#define CAIRN_SERVER_CORE_NODE_CALL_CHECKS_H_

#include <cstddef>
#include <utility>

#include "server/core/kernel/kernel.h"
#include "server/core/kernel/rights.h"
#include "server/core/node/reads.h"

namespace cairn::server {

class CallChecks {
 public:
  CallChecks(Rights& rights, Reads& reads) : rights_(rights), reads_(reads) {}

  // Calls `next(error, request)` with kOk or the refusal. `request` is anything that storage::NeedsOf()
  // takes, and must own its data.
  template <typename Request, typename Next>
  void Run(const Caller& caller, Request&& request, Next&& next) {
    if (rights_.Ask(caller, request) == ClientError::kOk) return next(ClientError::kOk, request);
    size_t bytes = kBytesPerCall;
    if constexpr (requires { request.ByteSizeLong(); }) bytes += request.ByteSizeLong();
    if (waiting_bytes_ + bytes > kMaxWaitingBytes || reads_.BarrierRefusal() != ClientError::kOk)
      return next(rights_.Check(caller, request), request);
    waiting_bytes_ += bytes;
    reads_.Barrier([this, caller, bytes, request = std::forward<Request>(request),
                    next = std::forward<Next>(next)](ClientError error) mutable {
      waiting_bytes_ -= bytes;
      next(error == ClientError::kOk ? rights_.Check(caller, request) : error, request);
    });
  }

 private:
  // Strangers cannot make a member hold more. Further refusals are final at once.
  static constexpr size_t kMaxWaitingBytes = 16 << 20;
  static constexpr size_t kBytesPerCall = 16 << 10;

  Rights& rights_;
  Reads& reads_;
  size_t waiting_bytes_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_CALL_CHECKS_H_
