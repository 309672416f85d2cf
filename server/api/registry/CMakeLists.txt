# The registry over gRPC and HTTP.
cairn_library(cairn_registry_api
  SOURCES grpc_door.cc plain_registry.cc registry_routes.cc
  LINK cairn_api_shared cairn_registry)
