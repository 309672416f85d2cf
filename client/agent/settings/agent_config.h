// What the agent is to do: its YAML file. docs/reference/agent.md describes it for those who write one.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_AGENT_SETTINGS_AGENT_CONFIG_H_
#define CAIRN_CLIENT_AGENT_SETTINGS_AGENT_CONFIG_H_

#include <string>

#include "absl/status/statusor.h"
#include "client/agent/shared/settings.h"

namespace cairn::agent {

// INVALID_ARGUMENT: where in the file what is wrong, and what to write instead. `file` is its name for that.
// Reads the templates and the gossip keys, too.
absl::StatusOr<AgentConfig> ParseAgentConfig(const std::string& text, const std::string& file);

// Also: NOT_FOUND and others of reading it.
absl::StatusOr<AgentConfig> ReadAgentConfig(const std::string& file);

// Reads the body of POST /register: a service of the file as JSON, without checks that run a command.
absl::StatusOr<ServiceConfig> ParseRegistration(const std::string& json);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SETTINGS_AGENT_CONFIG_H_
