# The log and the building blocks of metrics.
set(cairn_precompiled base)
cairn_library(cairn_telemetry
  SOURCES families.cc log.cc
  LINK cairn_common spdlog::spdlog PROMETHEUS::core nlohmann_json::nlohmann_json)
