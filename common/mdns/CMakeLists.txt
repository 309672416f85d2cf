# Multicast DNS (RFC 6762) over IPv4.
set(cairn_precompiled none)
cairn_library(cairn_mdns COLD
  SOURCES announcer.cc cluster_records.cc group.cc interfaces.cc lookup.cc message.cc responder.cc
  LINK cairn_dns_records cairn_log)
# Without this, ldns redefines bool, true and false.
target_compile_definitions(cairn_mdns PRIVATE HAVE_STDBOOL_H)
