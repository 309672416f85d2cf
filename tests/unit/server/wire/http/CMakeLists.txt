cairn_test(http_test
  SOURCES
    ${unit}/server/api/metrics/health_test.cc
    http2_server_test.cc
    http_message_test.cc
    http_router_test.cc
    http_server_test.cc
    ${unit}/server/api/shared/watch_events_test.cc
  LINK mvcc_store_disk cairn_api_shared cairn_metrics cairn_watch cairn_rpc cairn_mvcc cairn_storage
  LABELS unit sanitized threads)
