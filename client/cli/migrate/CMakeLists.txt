# The commands that help with a move from etcd.
cairn_library(cairn_cli_migrate UNOPTIMISED
  SOURCES compare_access.cc compare_command.cc compare_keys.cc compare_leases.cc comparison.cc
  LINK cairn_terminal)
