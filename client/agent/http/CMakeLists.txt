# The HTTP server behind the agent's ports.
unset(cairn_unit) # Each request of a program passes through it, so it needs the optimiser.
cairn_library(cairn_agent_http SOURCES http_server.cc LINK cairn_client cairn_http_client)
