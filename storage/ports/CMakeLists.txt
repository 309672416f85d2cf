# The interfaces of the log, the state engine, blobs, snapshots and tables.
cairn_library(cairn_storage_ports
  SOURCES level.cc need_text.cc snapshot_manifest.cc
  LINK cairn_raft cairn_proto PkgConfig::XXHASH)
