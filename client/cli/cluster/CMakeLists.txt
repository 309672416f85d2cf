# The commands for status, members and maintenance.
cairn_library(cairn_cli_cluster UNOPTIMISED
  SOURCES cluster_commands.cc cluster_view.cc knock.cc maintenance_commands.cc member_commands.cc shrink_command.cc
  LINK cairn_cli cairn_doctor)
