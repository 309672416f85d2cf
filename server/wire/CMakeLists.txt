# Frames and sockets.
add_subdirectory(socket)
add_subdirectory(rpc)
add_subdirectory(http)
add_subdirectory(peer_book)
add_subdirectory(transport)
