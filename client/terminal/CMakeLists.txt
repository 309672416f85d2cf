# What every command uses: the session, text, tables, JSON and progress.
cairn_library(cairn_terminal
  SOURCES json.cc progress.cc service_text.cc session.cc table.cc text.cc
  LINK cairn_client CLI11::CLI11 nlohmann_json::nlohmann_json)
