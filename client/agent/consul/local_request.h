// Decides whether a program's request may go to a member, and with which headers.
//
// Thread safety: pure functions.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_LOCAL_REQUEST_H_
#define CAIRN_CLIENT_AGENT_CONSUL_LOCAL_REQUEST_H_

#include <optional>
#include <string>
#include <variant>

#include "absl/time/time.h"
#include "boost/beast/http/message.hpp"
#include "boost/beast/http/string_body.hpp"
#include "client/agent/consul/logins.h"
#include "client/agent/consul/member_choice.h"

namespace cairn::agent {

using ConsulRequest = boost::beast::http::request<boost::beast::http::string_body>;

// An answer of the agent itself.
HttpAnswer OwnConsulAnswer(unsigned status, const std::string& text);

// Returns the call for the member, or the refusal.
std::variant<MemberCall, HttpAnswer> JudgeConsulRequest(ConsulRequest request, const Logins& logins);

// Returns how long a member may hold a blocking query, or nothing for another target.
std::optional<absl::Duration> WaitOfQuery(const std::string& target);
std::string WithWait(const std::string& target, absl::Duration wait);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_LOCAL_REQUEST_H_
