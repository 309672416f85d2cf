cairn_test(http_config_test
  SOURCES config_routes_test.cc
  LINK cairn_config_api cairn_formats nlohmann_json::nlohmann_json
  LABELS unit sanitized)
