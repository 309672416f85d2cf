cairn_test(watch_hub_test SOURCES large_response_test.cc watch_hub_test.cc watch_history_test.cc watch_rights_test.cc
  LINK cairn_watch LABELS unit sanitized)
cairn_test(watch_hub_random_test SOURCES watch_hub_random_test.cc LINK cairn_watch LABELS unit sanitized)
cairn_test(watch_index_test SOURCES watch_index_test.cc LINK cairn_watch LABELS unit sanitized)
