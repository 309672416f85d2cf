cairn_test(http_registry_test
  SOURCES
    plain_registry_test.cc
    registry_routes_test.cc
  LINK cairn_registry_api cairn_formats nlohmann_json::nlohmann_json
  DEFINITIONS CAIRN_OPENAPI_FILE="${CMAKE_SOURCE_DIR}/docs/openapi/registry.yaml"
  LABELS unit sanitized)
