cairn_test(config_validation_test
  SOURCES
    json_schema_test.cc
    release_check_test.cc
    validation_test.cc
  LINK cairn_config_validation
  LABELS unit sanitized)
cairn_test(config_service_test
  SOURCES
    client_counts_test.cc
    config_levels_test.cc
    config_service_test.cc
    config_watches_test.cc
    dry_run_test.cc
    prometheus_answer_test.cc
    protection_test.cc
    rollout_by_hand_test.cc
    rollout_canaries_test.cc
    rollout_clock_test.cc
    rollout_fetchers_test.cc
    rollout_guards_test.cc
    rollout_metrics_test.cc
    rollout_rejections_test.cc
    rollout_reports_test.cc
    rollouts_test.cc
    secrets_test.cc
  LINK mvcc_store_disk cairn_config cairn_prometheus_client cairn_watch cairn_mvcc cairn_storage
  LABELS unit sanitized)
