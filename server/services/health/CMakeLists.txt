# Health checks. cairn_health assigns checks to members, and cairn_prober opens the connections.
cairn_library(cairn_health
  SOURCES check_targets.cc health_plan.cc health_service.cc
  LINK cairn_cidr cairn_registry)

cairn_library(cairn_prober
  SOURCES asio_prober.cc grpc_exchange.cc probe.cc
  LINK cairn_health cairn_loop PkgConfig::NGHTTP2 OpenSSL::SSL)
