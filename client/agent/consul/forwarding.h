// Serves the connections of this machine's programs, and forwards each request to the chosen member.
//
// Thread safety: the listener's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_FORWARDING_H_
#define CAIRN_CLIENT_AGENT_CONSUL_FORWARDING_H_

#include <list>

#include "boost/asio/ip/tcp.hpp"
#include "client/agent/consul/host_heartbeat.h"
#include "client/agent/consul/member_choice.h"

namespace cairn::agent {

class Forwarding {
 public:
  // All references are borrowed.
  Forwarding(MemberChoice& members, HostHeartbeat& heartbeat, const FreshLogins& logins)
      : members_(members), heartbeat_(heartbeat), logins_(logins) {}

  // Never ends.
  Async<void> Accept(boost::asio::ip::tcp::acceptor acceptor);
  size_t connections() const { return programs_.size(); }

 private:
  struct Program;

  Async<void> Serve(boost::asio::ip::tcp::socket socket);
  bool MakeRoom();
  // Returns false if the connection must end.
  Async<bool> ServeRequest(Program& program);
  Async<HttpAnswer> Forward(Program& program, MemberCall call);

  MemberChoice& members_;
  HostHeartbeat& heartbeat_;
  const FreshLogins& logins_;
  std::list<Program*> programs_;  // The one that has waited longest for a request is first.
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_FORWARDING_H_
