cairn_test(peer_book_test SOURCES peer_book_test.cc LINK cairn_peer_book LABELS unit sanitized)
