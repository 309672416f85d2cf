# Each folder links only folders that come before it.
set(cairn_precompiled server)
set(cairn_unit wire)
add_subdirectory(access)
add_subdirectory(loop)
add_subdirectory(telemetry)
add_subdirectory(wire)
set(cairn_unit core)
add_subdirectory(core)
set(cairn_unit services)
add_subdirectory(services)
# The APIs for configurations, and those of other servers for the registry, join the unit `discovery` instead.
set(cairn_unit api)
add_subdirectory(settings)
add_subdirectory(api)
add_subdirectory(joining)

# A whole member except for its list of protocols, so that a test can link it with another list.
unset(cairn_unit)
cairn_library(cairn_member COLD
  SOURCES access_control.cc etcd_data.cc file_watch.cc frontend.cc guard_instances.cc main.cc member_events.cc
          member_tls.cc secret_key_file.cc server.cc settings_check.cc systemd.cc
  LINK cairn_access_api cairn_crash_report cairn_guard cairn_joining cairn_node cairn_prober cairn_protocols
       cairn_key_fetcher cairn_prometheus_client cairn_storage)
cairn_program(cairnd SOURCES protocols.cc LINK cairn_malloc cairn_member)
cairn_link_first(cairnd cairn_raft cairn_unit_common cairn_unit_tables cairn_unit_storage cairn_unit_wire
                 cairn_unit_core cairn_unit_services cairn_unit_api cairn_balance cairn_proto cairn_messages
                 cairn_unit_services_warm cairn_unit_api_warm cairn_unit_discovery_warm)
