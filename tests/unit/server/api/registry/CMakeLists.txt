cairn_test(http_registry_test
  SOURCES
    plain_registry_test.cc
    registry_routes_test.cc
  LINK cairn_registry_api cairn_formats nlohmann_json::nlohmann_json
  LABELS unit sanitized)
