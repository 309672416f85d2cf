# Whom a member dials and admits, and when it hangs up. The transport and the simulator share these rules.
set(cairn_precompiled messages)
cairn_library(cairn_peer_book COLD SOURCES peer_book.cc LINK cairn_loop)
