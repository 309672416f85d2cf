# Health checks. cairn_health assigns checks to members, and cairn_prober opens the connections.
cairn_library(cairn_health
  SOURCES check_findings.cc check_runs.cc check_targets.cc check_witnesses.cc health_plan.cc health_service.cc
          port_users.cc unreachable_checks.cc
  LINK cairn_listing cairn_net)

cairn_library(cairn_prober COLD
  SOURCES asio_prober.cc grpc_exchange.cc member_names.cc probe.cc
  LINK cairn_health cairn_loop cairn_http_client cairn_x509 PkgConfig::NGHTTP2 OpenSSL::SSL)
