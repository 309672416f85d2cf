# Each folder links only folders that come before it.
set(cairn_precompiled base)
add_subdirectory(access)
set(cairn_precompiled sockets)
add_subdirectory(loop)
add_subdirectory(telemetry)
add_subdirectory(wire)
add_subdirectory(core)
add_subdirectory(services)
add_subdirectory(api)
add_subdirectory(settings)

cairn_library(cairn_joining COLD SOURCES joining.cc LINK cairn_transport)

# The linker keeps the first copy of each template instance, so the fully optimised libraries come first.
cairn_program(cairnd
  SOURCES access_control.cc doors.cc http_doors.cc main.cc member_events.cc member_tls.cc server.cc systemd.cc
  LINK cairn_malloc cairn_node cairn_etcd cairn_rpc cairn_transport cairn_loop cairn_watch cairn_storage cairn_mvcc
       cairn_raft cairn_registry_api cairn_config_api cairn_consul cairn_dns cairn_keys_api cairn_v2keys cairn_http
       cairn_registry cairn_config cairn_guard cairn_metrics cairn_messages cairn_net
       cairn_access_api cairn_admin cairn_gateway cairn_options cairn_joining cairn_prober cairn_console)
