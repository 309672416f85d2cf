# The rules of etcd's v2 keys.
cairn_library(cairn_v2_rules
  SOURCES v2_record.cc v2_rules.cc
  LINK cairn_storage_ports)
