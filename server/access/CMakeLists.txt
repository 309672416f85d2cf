# Who calls, and which rule each method and route has.
cairn_library(cairn_access SOURCES refusal.cc route.cc LINK cairn_proto)
