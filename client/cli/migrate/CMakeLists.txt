# The commands that help with a move from etcd, Consul or Eureka.
cairn_library(cairn_cli_migrate COLD
  SOURCES bridge_arguments.cc bridge_command.cc commands.cc compare_access.cc compare_command.cc compare_keys.cc
          compare_leases.cc comparison.cc progress_commands.cc source_login.cc
  LINK cairn_bridge cairn_terminal)
