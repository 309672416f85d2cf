cairn_test_library(mvcc_store_disk SOURCES store_disk.cc LINK storage_fault_fs)

cairn_test(mvcc_test
  SOURCES
    checkpoint_test.cc
    cluster_changes_test.cc
    ${unit}/storage/tables/consul/consul_rules_test.cc
    ${unit}/storage/tables/consul/consul_store_test.cc
    counted_tree_test.cc
    event_tail_test.cc
    failure_scenarios_test.cc
    key_table_test.cc
    ${unit}/storage/tables/registry/last_resort_test.cc
    member_table_test.cc
    ${unit}/storage/tables/registry/health_rules_test.cc
    ${unit}/storage/tables/registry/overrides_test.cc
    ${unit}/storage/tables/registry/registry_rules_test.cc
    quota_sums_test.cc
    sizes_test.cc
    space_reclaim_test.cc
    state_rewrite_test.cc
    store_test.cc
    system_space_test.cc
    table_reads_test.cc
    value_cache_test.cc
    ${unit}/storage/tables/registry/ttl_checks_test.cc
  LINK mvcc_store_disk cairn_proto cairn_consul_rules cairn_registry_rules
  LABELS unit mvcc sanitized)

cairn_test(mvcc_model_test
  SOURCES
    cluster_model_test.cc
    ${unit}/storage/tables/consul/consul_model_test.cc
    ${unit}/storage/tables/registry/registry_model.cc
    store_model.cc
    store_model_test.cc
  LINK mvcc_store_disk cairn_proto
  LABELS unit mvcc sanitized)
