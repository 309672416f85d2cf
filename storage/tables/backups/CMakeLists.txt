# The rules of the list of continuous backups.
cairn_table(cairn_backup_rules kBackupRules
  SOURCES backup_rules.cc table.cc)
