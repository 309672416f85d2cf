cairn_test(v2keys_test
  SOURCES
    v2_door_test.cc
    v2_request_test.cc
    ${unit}/storage/tables/v2keys/v2_rules_test.cc
    v2_tree_test.cc
  LINK cairn_v2keys cairn_watch mvcc_store_disk
  LABELS unit sanitized)
