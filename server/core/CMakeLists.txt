# One member: the deterministic core that the simulator runs too.
add_subdirectory(kernel)
add_subdirectory(watch)
add_subdirectory(lease)
add_subdirectory(guard)
add_subdirectory(member_set)
add_subdirectory(node)
