# Multicast DNS (RFC 6762) over IPv4.
cairn_library(cairn_mdns COLD
  SOURCES announcer.cc cluster_records.cc group.cc interfaces.cc lookup.cc message.cc responder.cc
  LINK cairn_dns_records cairn_log)
