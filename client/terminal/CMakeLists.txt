# What every command uses.
cairn_library(cairn_terminal COLD
  SOURCES child_process.cc queued_output.cc service_text.cc session.cc
  LINK cairn_client cairn_text CLI11::CLI11)

# Text, tables, JSON and progress.
cairn_library(cairn_text COLD
  SOURCES call_progress.cc json.cc json_printer.cc key_json.cc progress.cc table.cc text.cc
  LINK cairn_common cairn_proto nlohmann_json::nlohmann_json)
