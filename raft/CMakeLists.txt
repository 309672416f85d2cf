# The Raft core. It does no I/O and links only value types.
cairn_library(cairn_raft
  SOURCES conf_change.cc configuration.cc configuration_history.cc election.cc inflights.cc membership.cc progress.cc
          quorum.cc raft.cc raft_log.cc read_index_queue.cc reads.cc replication.cc snapshots.cc unstable.cc
  LINK cairn_common)
