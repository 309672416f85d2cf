# The rules of the registry's tables.
cairn_library(cairn_registry_rules
  SOURCES flap_damping.cc health_rules.cc instance_change.cc instance_record.cc last_resort.cc registry_rules.cc
          service_floor.cc ttl_checks.cc
  LINK cairn_storage_ports)
