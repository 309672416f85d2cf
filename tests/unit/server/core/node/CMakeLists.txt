cairn_test(proposals_test SOURCES proposals_test.cc LINK cairn_node LABELS unit sanitized)
cairn_test(read_barriers_test SOURCES read_barriers_test.cc LINK cairn_node LABELS unit sanitized)
cairn_test(read_runner_test SOURCES read_runner_test.cc LINK mvcc_store_disk cairn_node LABELS unit sanitized)
cairn_test(turns_test SOURCES turns_test.cc ../kernel/user_limiter_test.cc LINK mvcc_store_disk cairn_node LABELS unit sanitized)
cairn_test(lease_desk_test SOURCES lease_desk_test.cc LINK cairn_node LABELS unit sanitized)
cairn_test(peer_queries_test SOURCES peer_queries_test.cc LINK cairn_node LABELS unit sanitized)
cairn_test(log_cutter_test SOURCES log_cutter_test.cc LINK cairn_node LABELS unit sanitized)
cairn_test(state_hashes_test SOURCES state_hashes_test.cc LINK cairn_node LABELS unit sanitized)
cairn_test(snapshot_transfer_test SOURCES snapshot_transfer_test.cc LINK cairn_node LABELS unit sanitized)
cairn_test(membership_rules_test SOURCES command_level_test.cc founding_test.cc member_changes_test.cc peer_starts_test.cc reconcile_test.cc state_lag_test.cc LINK cairn_node LABELS unit sanitized)
cairn_test(node_parts_test
  SOURCES applier_test.cc command_queue_test.cc entry_pacer_test.cc integrity_test.cc leadership_test.cc leases_test.cc
          log_writer_test.cc membership_test.cc peers_test.cc reads_test.cc spare_followers_test.cc
          state_transfer_part_test.cc
  LINK cairn_node cairn_memory_engines
  LABELS unit sanitized)
cairn_test(node_test SOURCES node_test.cc LINK cairn_simulation LABELS unit sanitized)
cairn_test(state_transfer_test SOURCES state_transfer_test.cc LINK cairn_simulation LABELS unit sanitized)
cairn_test(integrity_scenes_test SOURCES copied_states_test.cc damage_scenes_test.cc integrity_scenes_test.cc rights_scenes_test.cc upgrade_scenes_test.cc LINK cairn_simulation LABELS unit sanitized levels)
cairn_test(membership_scenes_test
  SOURCES membership_scenes_test.cc observer_scenes_test.cc quota_scenes_test.cc slow_scenes_test.cc
          write_checks_test.cc
  LINK cairn_simulation
  LABELS unit sanitized)
cairn_test(registry_scenes_test SOURCES registry_scenes_test.cc LINK cairn_simulation LABELS unit sanitized)
cairn_test(health_scenes_test SOURCES health_scenes_test.cc LINK cairn_simulation cairn_health LABELS unit sanitized)
