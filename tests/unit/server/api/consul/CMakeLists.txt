cairn_test(consul_test
  SOURCES
    callers_test.cc consul_catalog_test.cc
    consul_checks_test.cc
    consul_filter_test.cc
    consul_store_test.cc
    consul_test.cc
    definitions_test.cc
    ${unit}/server/core/kernel/scope_waits_test.cc
  LINK cairn_consul cairn_registry cairn_watch mvcc_store_disk
  LABELS unit sanitized)
