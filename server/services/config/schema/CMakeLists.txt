# The validator for JSON Schema.
cairn_library(cairn_config_schema COLD
  SOURCES exact_number.cc json_schema.cc key_parts.cc key_schemas.cc schema_check.cc schema_pattern.cc
          schema_references.cc schema_view.cc
  LINK cairn_common cairn_formats re2::re2 nlohmann_json::nlohmann_json)
