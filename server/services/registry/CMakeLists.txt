# The service registry.
cairn_library(cairn_registry
  SOURCES catalog.cc command_pacer.cc encoding.cc heartbeat_batcher.cc heartbeats.cc host_state.cc id_conflicts.cc
          instance_edit.cc instance_search.cc instance_source.cc nodes.cc picks.cc reads.cc registry_metrics.cc
          registry_service.cc rights.cc selector.cc service_list.cc subscriber_rows.cc vips.cc watches.cc writes.cc
  LINK cairn_balance cairn_instance cairn_kernel cairn_names cairn_net)
