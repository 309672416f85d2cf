cairn_test(service_history_test
  SOURCES event_store_test.cc
  LINK cairn_history
  LABELS unit sanitized)
