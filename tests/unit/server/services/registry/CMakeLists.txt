cairn_test(registry_catalog_test
  SOURCES
    catalog_test.cc
    ${unit}/common/instance/meaning_test.cc
    ${unit}/common/names/names_test.cc
    heartbeat_batcher_test.cc
    picks_test.cc
    subscriber_rows_test.cc
    watches_test.cc
  LINK cairn_registry
  LABELS unit sanitized)
cairn_test(registry_service_test
  SOURCES command_pacer_test.cc registry_service_test.cc
  LINK mvcc_store_disk cairn_registry cairn_watch cairn_mvcc cairn_storage
  LABELS unit sanitized)
