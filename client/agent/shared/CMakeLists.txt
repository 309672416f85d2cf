# What all parts of the agent use: its settings, its log, and running a command.
cairn_library(cairn_agent_shared COLD
  SOURCES command.cc settings.cc
  LINK cairn_gossip cairn_instance cairn_log cairn_names cairn_net cairn_terminal)
