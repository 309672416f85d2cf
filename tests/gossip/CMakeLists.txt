# Agents that gossip, on virtual time.
set(cairn_test_unit base)
cairn_library(cairn_simulated_pool SOURCES simulated_pool.cc LINK cairn_gossip)
cairn_test(gossip_input SOURCES messages_test.cc seal_test.cc LINK cairn_simulated_pool LABELS simulation sanitized)
cairn_test(gossip_test SOURCES targets_test.cc traps_test.cc LINK cairn_simulated_pool LABELS simulation)
cairn_add_test(gossip_thousand PROGRAM gossip_test
  ARGUMENTS --gtest_also_run_disabled_tests --gtest_filter=*Thousand* LABELS simulation long TIMEOUT 3600)
