# The registry over DNS.
set(cairn_unit discovery)
cairn_protocol(cairn_dns WARM
  SOURCES protocol.cc host_addresses.cc node_records.cc
  LINK cairn_dns_records cairn_loop cairn_registry cairn_rpc)
