# Consul's API on this machine: it forwards to a member, and renews what has no other sign of life.
unset(cairn_unit) # Each request of a program passes through it, so it needs the optimiser.
cairn_library(cairn_agent_consul
  SOURCES consul_listener.cc forwarding.cc host_address.cc host_heartbeat.cc local_request.cc logins.cc
          member_choice.cc
  LINK cairn_client cairn_http_client nlohmann_json::nlohmann_json)
