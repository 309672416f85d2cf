# The program. The command tree is a library, so that tests can run commands.
cairn_library(cairn_commands UNOPTIMISED
  SOURCES cli.cc command_groups.cc command_names.cc connection_settings.cc empty_values.cc help_formatter.cc
          mdns_bridge.cc mdns_endpoints.cc member_list.cc
  LINK cairn_agent_command cairn_cli_apply cairn_cli_backup cairn_cli_cluster cairn_cli_config cairn_cli_doctor
       cairn_cli_events cairn_cli_gossip cairn_cli_keys cairn_cli_migrate cairn_cli_plan cairn_cli_proto cairn_cli_security cairn_cli_service
       cairn_cli_upgrade cairn_cli_xds cairn_cli_zookeeper cairn_formats cairn_mdns)
# Tests start the local build thousands of times. It omits tcmalloc, whose setup would take a third of each start.
set(allocator $<$<NOT:$<BOOL:${CAIRN_LOCAL_BUILD}>>:cairn_malloc>)
cairn_program(cairn SOURCES main.cc LINK ${allocator} cairn_commands cairn_crash_report)
cairn_link_first(cairn cairn_gossip cairn_agent_http cairn_agent_consul cairn_http_client cairn_unit_common
                 cairn_unit_storage cairn_messages cairn_client cairn_bridge cairn_unit_recovery_warm
                 cairn_unit_common_cold cairn_unit_client_cold)
if(CAIRN_LOCAL_BUILD)
  set(linker ${PROJECT_SOURCE_DIR}/cmake/link_archives.sh)
  set_target_properties(cairn PROPERTIES CXX_LINKER_LAUNCHER ${linker} LINK_DEPENDS ${linker})
endif()
