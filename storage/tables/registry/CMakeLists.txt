# The rules of the registry's tables.
cairn_table(cairn_registry_rules kRegistryRules
  SOURCES flap_damping.cc health_rules.cc instance_change.cc instance_record.cc last_resort.cc overrides.cc
          quiet_time.cc registry_rules.cc returns.cc service_floor.cc ttl_checks.cc table.cc)
