// Sends writes to the chosen member, so that one that the agent has given up never takes effect after a later
// one. Each write names a fence, and the log refuses all but the agent's newest. After a write with an
// unknown outcome, the next one waits for a new fence.
//
// Thread safety: the listener's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_FENCED_WRITES_H_
#define CAIRN_CLIENT_AGENT_CONSUL_FENCED_WRITES_H_

#include <cstdint>
#include <memory>
#include <string>

#include "client/agent/consul/host_heartbeat.h"
#include "client/agent/consul/member_choice.h"
#include "client/agent/http/http_server.h"

namespace cairn::agent {

class FencedWrites {
 public:
  // All references are borrowed. `port` is that of the listener.
  FencedWrites(boost::asio::io_context& io, MemberChoice& members, HostHeartbeat& heartbeat, uint16_t port);

  // Returns the member's answer, or else one of the agent with status 500. A write is repeated only if it has
  // certainly had no effect, and its `program` still waits. Without one, the caller keeps its writes in
  // order.
  Async<HttpAnswer> Send(ServerCall call, const Program* program = nullptr, bool needs_fence = true);
  // Call it when another member is chosen.
  void OnMove();

 private:
  // Returns null if the write may be sent, or else the failed call.
  Async<std::shared_ptr<const ServerCall>> AwaitFence(const ServerCall& write);

  MemberChoice& members_;
  HostHeartbeat& heartbeat_;
  const uint16_t port_;
  const uint16_t slot_of_name_;  // for a host that shares its node, because a proxy hides it
  std::string fence_;            // empty: the next write needs a new one
  size_t under_way_ = 0;
  bool is_raising_ = false;
  std::shared_ptr<const ServerCall> failed_raise_;  // null unless the last one has failed
  Wakeup raised_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_FENCED_WRITES_H_
