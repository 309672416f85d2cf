# Consul's API on this machine: it forwards to a member, and keeps the cluster in line with the host's list.
unset(cairn_unit) # Each request of a program passes through it, so it needs the optimiser.
cairn_library(cairn_agent_consul
  SOURCES consul_listener.cc dns_lookups.cc fenced_writes.cc forwarding.cc host_address.cc host_heartbeat.cc
          host_services.cc last_answers.cc local_request.cc logins.cc member_choice.cc
  LINK cairn_agent_host cairn_agent_http)
