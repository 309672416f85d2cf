# Dynamic configuration over gRPC and HTTP.
set(cairn_unit discovery)
cairn_protocol(cairn_config_api WARM
  SOURCES protocol.cc config_routes.cc
  LINK cairn_config)
