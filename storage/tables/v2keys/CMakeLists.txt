# The rules of etcd's v2 keys.
cairn_table(cairn_v2_rules kV2Rules
  SOURCES v2_record.cc v2_rules.cc table.cc)
