# The registry over gRPC and HTTP.
cairn_protocol(cairn_registry_api
  SOURCES protocol.cc plain_registry.cc registry_routes.cc
  LINK cairn_history)
