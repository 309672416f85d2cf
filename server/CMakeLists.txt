# Each folder links only folders that come before it.
set(cairn_precompiled base)
add_subdirectory(access)
set(cairn_precompiled sockets)
add_subdirectory(loop)
add_subdirectory(telemetry)
add_subdirectory(wire)
add_subdirectory(core)
add_subdirectory(services)
add_subdirectory(settings)
add_subdirectory(api)

cairn_library(cairn_joining COLD SOURCES joining.cc member_mdns.cc srv_search.cc LINK cairn_mdns cairn_options cairn_transport)

# The linker keeps the first copy of each template instance, so the fully optimised libraries come first.
get_property(hot GLOBAL PROPERTY cairn_hot_protocols)
get_property(cold GLOBAL PROPERTY cairn_cold_protocols)
add_library(cairn_protocols INTERFACE)
target_link_libraries(cairn_protocols INTERFACE ${hot} ${cold})
# A whole member except for its list of protocols, so that a test can link it with another list.
cairn_library(cairn_member
  SOURCES access_control.cc etcd_data.cc frontend.cc main.cc member_events.cc member_tls.cc secret_key_file.cc
          server.cc server_in_set.cc systemd.cc
  LINK cairn_member_set cairn_node ${hot} cairn_rpc cairn_transport cairn_loop cairn_watch cairn_storage cairn_mvcc cairn_raft cairn_http
       cairn_registry cairn_config cairn_guard cairn_messages cairn_net
       cairn_access_api ${cold} cairn_options cairn_joining cairn_prober)
cairn_program(cairnd SOURCES protocols.cc LINK cairn_malloc cairn_member)
