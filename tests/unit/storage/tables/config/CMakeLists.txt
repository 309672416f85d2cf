cairn_test(config_rules_test
  SOURCES
    config_rules_test.cc
    deletion_test.cc
    rollout_rules_test.cc
  LINK cairn_config_rules
  LABELS unit sanitized)
