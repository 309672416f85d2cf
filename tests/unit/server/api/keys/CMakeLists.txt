cairn_test(http_kv_test
  SOURCES
    kv_json_test.cc
    kv_request_test.cc
  LINK cairn_keys_api cairn_formats
  DEFINITIONS CAIRN_OPENAPI_FILE="${CMAKE_SOURCE_DIR}/docs/openapi/kv.yaml"
  LABELS unit sanitized)
