# What the fields of an instance mean to a caller. Every API translates to and from these rules.
cairn_library(cairn_instance
  SOURCES conventions.cc ports.cc
  LINK cairn_names nlohmann_json::nlohmann_json)
