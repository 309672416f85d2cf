# The instances that the agent keeps registered, and the services that it follows.
cairn_library(cairn_agent_services COLD
  SOURCES gossip_fallback.cc local_services.cc seen_deaths.cc watched_services.cc
  LINK cairn_agent_checks cairn_agent_pool)
