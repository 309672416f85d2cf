# The rules of ZooKeeper's tree and sessions.
cairn_table(cairn_zookeeper_rules kZooKeeperRules
  SOURCES import_rules.cc node_access.cc node_reads.cc node_writes.cc records.cc repair_rules.cc
          zookeeper_rules.cc table.cc
  LINK cairn_zookeeper_wire)
