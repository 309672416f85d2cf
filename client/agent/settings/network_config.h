// Reads the settings for gossip, DNS and Consul's clients from the agent's file. Errors go to the YamlFile.
//
// Thread safety: free functions.

#ifndef CAIRN_CLIENT_AGENT_SETTINGS_NETWORK_CONFIG_H_
#define CAIRN_CLIENT_AGENT_SETTINGS_NETWORK_CONFIG_H_

#include "client/agent/settings/yaml_section.h"
#include "client/agent/shared/settings.h"

namespace cairn::agent {

// Reads `cluster` and `gossip`. `section` is the section of `root`.
void ReadSource(YamlFile& file, const formats::Node& root, YamlSection& section, AgentConfig* config);
// Reads `dns`, `dns-domain` and `dns-browse`.
void ReadDns(YamlSection& section, AgentConfig* config);
// Reads `mdns`, after ReadSource.
void ReadMdns(YamlFile& file, const formats::Node& root, YamlSection& section, AgentConfig* config);
// Reads `consul`, after ReadSource.
void ReadConsul(YamlFile& file, const formats::Node& root, YamlSection& section, AgentConfig* config);

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SETTINGS_NETWORK_CONFIG_H_
