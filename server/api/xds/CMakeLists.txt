# The registry over xDS, for proxyless gRPC and Envoy.
set(cairn_unit discovery)
cairn_protocol(cairn_xds WARM
  SOURCES protocol.cc xds_cache.cc xds_requests.cc xds_resources.cc xds_responses.cc xds_server.cc xds_shares.cc
          xds_status.cc xds_survey.cc
  LINK cairn_config cairn_registry cairn_rpc)
