# The commands of `cairn upgrade`.
cairn_library(cairn_cli_upgrade UNOPTIMISED
  SOURCES upgrade_commands.cc upgrade_finish.cc upgrade_status.cc upgrade_view.cc upgrade_wait.cc
  LINK cairn_cli_backup cairn_cli_cluster)
