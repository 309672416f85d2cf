# The commands of `cairn service`.
cairn_library(cairn_cli_service UNOPTIMISED
  SOURCES discover_json.cc find_command.cc history_command.cc service_changes.cc service_commands.cc
  LINK cairn_cli)
