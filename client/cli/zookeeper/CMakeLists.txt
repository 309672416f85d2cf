# The commands of `cairn zookeeper`.
cairn_library(cairn_cli_zookeeper COLD
  SOURCES commands.cc ensemble.cc import_command.cc import_target.cc repair_commands.cc sessions_command.cc
          tree_commands.cc tree_walk.cc
  LINK cairn_net cairn_terminal cairn_zookeeper_wire OpenSSL::SSL)
