# Dynamic configuration over gRPC and HTTP.
cairn_protocol(cairn_config_api
  SOURCES protocol.cc config_routes.cc
  LINK cairn_config)
