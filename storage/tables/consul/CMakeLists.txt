# The rules of Consul's key-value store and sessions.
cairn_table(cairn_consul_rules kConsulRules
  SOURCES consul_records.cc consul_rules.cc kv_rules.cc pending_keys.cc session_rules.cc table.cc
  LINK cairn_registry_rules PkgConfig::XXHASH)
