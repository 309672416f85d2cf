# What several groups of commands use.
cairn_library(cairn_cli UNOPTIMISED SOURCES arguments.cc completion.cc old_cluster.cc time_range.cc
  LINK cairn_replace_file cairn_terminal)

# Each group of commands is one folder. client/cairn/command_groups.cc lists the groups.
add_subdirectory(backup)
add_subdirectory(cluster)
add_subdirectory(config)
add_subdirectory(events)
add_subdirectory(gossip)
add_subdirectory(keys)
add_subdirectory(migrate)
add_subdirectory(plan)
add_subdirectory(proto)
add_subdirectory(security)
add_subdirectory(service)
add_subdirectory(upgrade)
add_subdirectory(apply)
add_subdirectory(doctor)
add_subdirectory(xds)
add_subdirectory(zookeeper)

unset(cairn_unit) # Its test replaces fsync and close, and needs a small program of its own.
cairn_library(cairn_replace_file SOURCES replace_file.cc LINK cairn_common)
