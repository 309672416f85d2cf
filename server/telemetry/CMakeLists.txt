# The log and the building blocks of metrics.
set(cairn_precompiled base)
cairn_library(cairn_telemetry
  SOURCES families.cc log.cc
  LINK cairn_log spdlog::spdlog PROMETHEUS::core)
