# The commands that help with a move from etcd, Consul or Eureka.
cairn_library(cairn_cli_migrate COLD
  SOURCES bridge_arguments.cc bridge_command.cc commands.cc compare_access.cc compare_command.cc compare_keys.cc
          compare_leases.cc comparison.cc finish_command.cc key_report.cc keys_command.cc move_progress.cc
          source_login.cc status_command.cc
  LINK cairn_bridge cairn_terminal)
