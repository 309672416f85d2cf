cairn_test(http_kv_test
  SOURCES
    kv_json_test.cc
    kv_request_test.cc
  LINK cairn_keys_api cairn_formats
  LABELS unit sanitized)
