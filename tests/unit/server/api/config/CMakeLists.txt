cairn_test(http_config_test
  SOURCES config_routes_test.cc
  LINK cairn_config_api cairn_formats nlohmann_json::nlohmann_json
  DEFINITIONS CAIRN_OPENAPI_FILE="${CMAKE_SOURCE_DIR}/docs/openapi/config.yaml"
  LABELS unit sanitized)
