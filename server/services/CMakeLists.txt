# Services on top of the store.
add_subdirectory(access)
add_subdirectory(audit)
add_subdirectory(registry)
add_subdirectory(config)
add_subdirectory(listing)
add_subdirectory(health)
add_subdirectory(history)
