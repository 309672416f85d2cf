# Dynamic configuration over gRPC and HTTP.
cairn_library(cairn_config_api
  SOURCES config_routes.cc grpc_door.cc
  LINK cairn_api_shared cairn_config)
