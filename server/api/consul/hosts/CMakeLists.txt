# The routes that only cairn's agents call.
cairn_library(cairn_consul_hosts WARM
  SOURCES host_comparison.cc host_routes.cc
  LINK cairn_consul_keys cairn_consul_registrations)
