# The rules of dynamic configuration.
cairn_library(cairn_config_rules
  SOURCES config_keys.cc config_rules.cc config_tables.cc content.cc deletion.cc publication.cc rollout_rules.cc
  LINK cairn_storage_ports)
