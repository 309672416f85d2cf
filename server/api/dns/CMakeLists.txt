# The registry over DNS.
cairn_protocol(cairn_dns
  SOURCES protocol.cc dns_name.cc dns_packet.cc dns_responder.cc dns_server.cc node_records.cc rate_limit.cc
          service_records.cc
  LINK cairn_registry cairn_rpc PkgConfig::LDNS PkgConfig::XXHASH)
