# Whom a member dials and admits, and when it hangs up. The transport and the simulator share these rules.
cairn_library(cairn_peer_book SOURCES peer_book.cc LINK cairn_loop)
