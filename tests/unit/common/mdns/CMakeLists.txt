cairn_test(mdns_test SOURCES cluster_records_test.cc responder_test.cc LINK cairn_mdns LABELS unit sanitized)
