cairn_test(dns_test
  SOURCES
    dns_name_test.cc
    dns_packet_test.cc
    dns_responder_test.cc
    dns_server_test.cc
    host_addresses_test.cc
    rate_limit_test.cc
    service_records_test.cc
  LINK cairn_dns cairn_proto
  LABELS unit sanitized threads)
