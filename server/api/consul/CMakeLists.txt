# Consul's HTTP API.
set(cairn_unit discovery)
add_subdirectory(shared)
add_subdirectory(catalog)
add_subdirectory(keys)
add_subdirectory(registrations)
add_subdirectory(hosts)
cairn_protocol(cairn_consul WARM
  SOURCES consul_door.cc protocol.cc unserved_routes.cc
  LINK cairn_consul_catalog cairn_consul_hosts)
