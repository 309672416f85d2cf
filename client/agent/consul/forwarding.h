// Answers the requests of this machine's programs. It sends reads to the chosen member itself, and passes the
// others on.
//
// Thread safety: the listener's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_FORWARDING_H_
#define CAIRN_CLIENT_AGENT_CONSUL_FORWARDING_H_

#include <optional>

#include "client/agent/consul/host_services.h"
#include "client/agent/consul/last_answers.h"

namespace cairn::agent {

class Forwarding {
 public:
  // All references are borrowed.
  Forwarding(MemberChoice& members, HostHeartbeat& heartbeat, FencedWrites& writes, HostServices& services,
             const FreshLogins& logins)
      : members_(members), heartbeat_(heartbeat), writes_(writes), services_(services), logins_(logins) {}

  // The result uses this object.
  HttpServer::Options ServerOptions();

 private:
  struct Query;

  Async<HttpAnswer> Answer(ProgramRequest request, Program& program);
  Async<HttpAnswer> Read(ProgramCall request, Program& program);
  // Returns false if no member could answer. The call then has the error.
  Async<bool> AskMembers(Query& query);

  MemberChoice& members_;
  HostHeartbeat& heartbeat_;
  FencedWrites& writes_;
  HostServices& services_;
  const FreshLogins& logins_;
  LastAnswers last_answers_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_FORWARDING_H_
