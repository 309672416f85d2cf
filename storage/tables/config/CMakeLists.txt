# The rules of dynamic configuration.
cairn_table(cairn_config_rules kConfigRules
  SOURCES config_keys.cc config_rules.cc config_tables.cc content.cc deletion.cc notes.cc protection.cc publication.cc
          rollout_rules.cc table.cc)
