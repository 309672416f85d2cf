# What programs ask the agent: HTTP, DNS and multicast DNS.
cairn_library(cairn_agent_api COLD
  SOURCES agent_metrics.cc local_api.cc local_dns.cc local_http.cc local_mdns.cc registrations.cc
  LINK cairn_agent_consul cairn_agent_settings)
