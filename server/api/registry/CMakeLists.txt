# The registry over gRPC and HTTP.
set(cairn_unit discovery)
cairn_protocol(cairn_registry_api
  SOURCES protocol.cc plain_registry.cc registry_routes.cc
  LINK cairn_registry)
