# The commands of `cairn gossip`.
cairn_library(cairn_cli_gossip COLD SOURCES commands.cc LINK cairn_gossip cairn_net cairn_terminal)
