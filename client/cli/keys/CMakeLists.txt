# The commands for keys, transactions, watches and leases.
cairn_library(cairn_cli_keys COLD
  SOURCES key_arguments.cc key_commands.cc lease_commands.cc txn_command.cc txn_syntax.cc txn_tokens.cc watch_command.cc
  LINK cairn_cli)
