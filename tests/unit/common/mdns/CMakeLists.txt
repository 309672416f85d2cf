# With the address sanitizer, this takes 90 s of processor time, and it shares two cores with five other tests.
cairn_test(mdns_test SOURCES cluster_records_test.cc responder_test.cc LINK cairn_mdns LABELS unit sanitized TIMEOUT 900)
