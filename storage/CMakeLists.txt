# Each folder links only folders that come before it.
add_subdirectory(ports)
add_subdirectory(tables)
add_subdirectory(auth)
add_subdirectory(mvcc)
add_subdirectory(disk)
add_subdirectory(recovery)
