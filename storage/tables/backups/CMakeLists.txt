# The rules of the list of continuous backups.
cairn_library(cairn_backup_rules
  SOURCES backup_rules.cc
  LINK cairn_storage_ports)
