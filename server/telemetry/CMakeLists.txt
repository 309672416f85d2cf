# The log and the building blocks of metrics.
cairn_library(cairn_telemetry
  SOURCES families.cc log.cc
  LINK cairn_log spdlog::spdlog PROMETHEUS::core)
