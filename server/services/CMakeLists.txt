# Services on top of the store.
add_subdirectory(access)
add_subdirectory(audit)
add_subdirectory(registry)
add_subdirectory(config)
add_subdirectory(health)
