// Election.Observe: sends the current leader, then each new leader and each value that a leader proclaims.
// As in etcd, a leader whose term ends before the member has read it is not sent.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ETCD_OBSERVE_STREAM_H_
#define CAIRN_SERVER_API_ETCD_OBSERVE_STREAM_H_

#include <memory>

#include "server/api/etcd/waiting_calls.h"
#include "server/wire/rpc/call.h"

namespace cairn::server {

// Returns null if the call is refused.
std::unique_ptr<rpc::StreamHandler> OpenObserveStream(std::shared_ptr<WaitingCalls> calls, rpc::CallPtr call);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ETCD_OBSERVE_STREAM_H_
