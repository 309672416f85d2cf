# The node drives Raft, the log and the store.
cairn_library(cairn_node
  SOURCES apply.cc command_level.cc commands.cc directory_level.cc founding.cc integrity.cc lease_desk.cc log_cutter.cc
          member_changes.cc membership.cc node.cc peer_queries.cc peer_starts.cc proposals.cc read_barriers.cc
          read_runner.cc reads.cc reconcile.cc snapshot_receiver.cc snapshot_sender.cc state_hashes.cc state_transfer.cc
          stats.cc upgrade_tracker.cc upgrades.cc
  LINK cairn_kernel cairn_lease cairn_watch)
