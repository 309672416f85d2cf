// Decides whether a program's request may go to a member, and with which headers.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_LOCAL_REQUEST_H_
#define CAIRN_CLIENT_AGENT_CONSUL_LOCAL_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "absl/time/time.h"
#include "client/agent/consul/logins.h"
#include "client/agent/http/http_server.h"
#include "common/http/server_links.h"

namespace cairn::agent {

struct ProgramCall {
  enum class Kind : uint8_t {
    kRead,
    kLookup,   // a read of services, checks or nodes that may be old
    kRenewal,  // of a session; it never writes to the log
    kWrite,
    kReport,          // to a TTL check
    kChange,          // of a service or a check in the host's list
    kDeregistration,  // of a service
    kReload
  };

  Kind kind = Kind::kRead;
  ServerCall call;
  std::string login = {};  // the program's own, as a whole header line
  std::string path = {};   // as the members read it
};

// An answer of the agent itself.
HttpAnswer OwnConsulAnswer(unsigned status, const std::string& text);

// Returns the call for the member, or the refusal.
std::variant<ProgramCall, HttpAnswer> JudgeConsulRequest(ProgramRequest request, const Logins& logins);
// The headers of a call for a program with this `login`, which may be empty.
std::string HeadersForProgram(const std::string& login, const Logins& logins);
std::string LoginByToken(const std::string& token);
// The ID in the path of a kDeregistration.
std::string DeregisteredId(const ProgramCall& request);

// Returns "" if the parameter is missing.
std::string ParameterOf(const std::string& target, std::string_view name_and_sign);
// Leaves out the parameters that only say who asks, and for how long.
std::string SubjectOfQuery(const std::string& target);

// Returns how long a member may hold a blocking query, or nothing for another target.
std::optional<absl::Duration> WaitOfQuery(const std::string& target);
std::string WithWait(const std::string& target, absl::Duration wait);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_LOCAL_REQUEST_H_
