# Each folder links only folders that come before it.
add_subdirectory(loop)
add_subdirectory(telemetry)
add_subdirectory(wire)
add_subdirectory(core)
add_subdirectory(services)
add_subdirectory(api)

# Flags, environment variables and the settings file.
cairn_library(cairn_options
  SOURCES options.cc setting_tables.cc settings.cc
  LINK cairn_cidr cairn_dns cairn_transport CLI11::CLI11 yaml-cpp)

# The assembly of a member.
cairn_library(cairn_server
  SOURCES doors.cc http_doors.cc joining.cc member_events.cc server.cc
  LINK cairn_admin cairn_config_api cairn_consul cairn_dns cairn_etcd cairn_guard cairn_keys_api cairn_metrics
       cairn_node cairn_options cairn_prober cairn_registry_api cairn_storage cairn_v2keys)

cairn_program(cairnd SOURCES main.cc LINK cairn_malloc cairn_server)
