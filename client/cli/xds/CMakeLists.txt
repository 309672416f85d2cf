# The commands of `cairn xds`.
cairn_library(cairn_cli_xds UNOPTIMISED
  SOURCES bootstrap_command.cc bootstrap_files.cc commands.cc status_command.cc
  LINK cairn_names cairn_net cairn_terminal)
