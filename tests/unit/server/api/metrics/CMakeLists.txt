cairn_test(metrics_test
  SOURCES
    ${unit}/server/telemetry/families_test.cc
    ${unit}/server/telemetry/histogram_test.cc
    health_test.cc
    metrics_test.cc
    process_stats_test.cc
    ${unit}/server/wire/transport/transport_metrics_test.cc
    ${unit}/server/api/shared/rendered_parts_test.cc
    ${unit}/server/api/shared/shared_answers_test.cc
    ${unit}/server/api/shared/watch_events_test.cc
  LINK mvcc_store_disk cairn_metrics cairn_transport cairn_etcd cairn_watch cairn_rpc cairn_mvcc cairn_storage
  LABELS unit sanitized threads)
