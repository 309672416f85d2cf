# The rules of ZooKeeper's tree and sessions.
cairn_library(cairn_zookeeper_rules
  SOURCES import_rules.cc node_access.cc node_reads.cc node_writes.cc records.cc repair_rules.cc
          zookeeper_rules.cc
  LINK cairn_storage_ports cairn_zookeeper_wire)
