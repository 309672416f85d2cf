# The random test spends its time in this library, so the library is optimised.
cairn_library(raft_test_cluster SOURCES cluster.cc test_log.cc LINK cairn_raft GTest::gtest)

cairn_test(raft_scenario_test SOURCES scenario_test.cc LINK raft_test_cluster
  LABELS unit raft sanitized)
cairn_test(raft_random_test SOURCES random_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_conf_change_test SOURCES conf_change_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_configuration_history_test SOURCES configuration_history_test.cc LINK raft_test_cluster
  LABELS unit raft sanitized)
cairn_test(raft_quorum_test SOURCES quorum_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_progress_test SOURCES progress_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_unstable_test SOURCES unstable_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_read_index_queue_test SOURCES read_index_queue_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_log_test SOURCES raft_log_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_fuzz_test SOURCES fuzz_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_membership_test SOURCES membership_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_snapshot_test SOURCES snapshot_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
cairn_test(raft_paper_test SOURCES paper_test.cc LINK raft_test_cluster LABELS unit raft sanitized)
