# Who calls, and which rule each method and route has.
cairn_library(cairn_access SOURCES network.cc refusal.cc route.cc LINK cairn_common cairn_proto)
