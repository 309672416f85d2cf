# The commands of `cairn events`.
cairn_library(cairn_cli_events UNOPTIMISED SOURCES commands.cc LINK cairn_cli)
