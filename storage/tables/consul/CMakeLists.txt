# The rules of Consul's key-value store and sessions.
cairn_library(cairn_consul_rules
  SOURCES consul_records.cc consul_rules.cc kv_rules.cc pending_keys.cc session_rules.cc
  LINK cairn_registry_rules PkgConfig::XXHASH)
