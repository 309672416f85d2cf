// How the members' answers change the list of the host's services (docs/internals/consul-agent.md).
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_AGENT_HOST_LIST_RULES_H_
#define CAIRN_CLIENT_AGENT_HOST_LIST_RULES_H_

#include <functional>
#include <string>

#include "proto/internal/consul_agent.pb.h"

namespace cairn::agent {

// Who has made a request.
struct ChangeSource {
  std::string login = {};  // These two are as in HostService.
  std::string file = {};
  bool is_repair = false;  // The agent has sent its own entry again, which keeps its logins and files.
  // True for a script that the request has defined. No answer may add another one.
  std::function<bool(const internal::HostCheck& check)> has_script = nullptr;
};

// Returns null if the list lacks the service with the id and the name of `named`.
internal::HostService* FindListed(internal::HostList& list, const internal::HostService& named);
void ForgetListed(const internal::HostService& named, internal::HostList& list);

void ApplyChange(const internal::HostChange& change, const ChangeSource& source, internal::HostList& list);
// It leaves the missing services to the caller, unless the list has nothing to send for them.
void ApplyAdvice(const internal::HostAdvice& advice, internal::HostList& list);
// Removes the services and checks for whose `file` and `stamp` the function returns true.
void ForgetDefinitions(const std::function<bool(const std::string& file, const std::string& stamp)>& is_gone,
                       internal::HostList& list);
// True if the list still has all that the definition has added.
bool HasAllStamps(const internal::HostList& list, const internal::HostDefinition& definition);

// What members need for a comparison. It has no definitions and logins, and no service that is being removed.
internal::HostList SummaryOf(const internal::HostList& list);
// The body that registers a service with a definition again, with its checks.
std::string RegistrationOf(const internal::HostService& service);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_HOST_LIST_RULES_H_
