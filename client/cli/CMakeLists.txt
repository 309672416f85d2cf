# What several groups of commands use.
cairn_library(cairn_cli COLD SOURCES arguments.cc completion.cc LINK cairn_replace_file cairn_terminal)

# Each group of commands is one folder. client/cairn/cli.cc lists the groups.
add_subdirectory(backup)
add_subdirectory(cluster)
add_subdirectory(config)
add_subdirectory(gossip)
add_subdirectory(keys)
add_subdirectory(migrate)
add_subdirectory(plan)
add_subdirectory(security)
add_subdirectory(service)
add_subdirectory(upgrade)
add_subdirectory(doctor)
add_subdirectory(xds)
add_subdirectory(zookeeper)

# This needs no gRPC, which keeps its sanitizer build small.
set(cairn_precompiled none)
cairn_library(cairn_replace_file SOURCES replace_file.cc LINK cairn_common)
