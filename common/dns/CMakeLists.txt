# DNS answers about services, and the SRV records of a cluster.
cairn_library(cairn_dns_records
  SOURCES dns_name.cc dns_packet.cc dns_responder.cc dns_sd.cc dns_server.cc rate_limit.cc service_records.cc
  SEPARATE srv_lookup.cc  # keeps the macros of resolv.h from the other files
  LINK cairn_instance cairn_net cairn_proto PkgConfig::LDNS PkgConfig::XXHASH)
