# Agents that gossip, on virtual time.
cairn_library(cairn_simulated_pool SOURCES simulated_pool.cc LINK cairn_gossip)
cairn_test(gossip_test
  SOURCES messages_test.cc seal_test.cc targets_test.cc traps_test.cc
  LINK cairn_simulated_pool
  LABELS simulation)
cairn_add_test(gossip_thousand PROGRAM gossip_test
  ARGUMENTS --gtest_also_run_disabled_tests --gtest_filter=*Thousand* LABELS simulation long TIMEOUT 3600)
cairn_add_test(gossip_input PROGRAM gossip_test ARGUMENTS --gtest_filter=Messages*:Seal*:Keys* LABELS sanitized)
