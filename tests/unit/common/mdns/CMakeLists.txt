cairn_test(mdns_test SOURCES responder_test.cc LINK cairn_mdns LABELS unit sanitized)
