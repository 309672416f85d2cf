# DNS answers about services, for members and agents.
set(cairn_precompiled none)
cairn_library(cairn_dns_records
  SOURCES dns_name.cc dns_packet.cc dns_responder.cc dns_sd.cc dns_server.cc rate_limit.cc service_records.cc
  LINK cairn_net cairn_proto PkgConfig::LDNS PkgConfig::XXHASH)
