# The commands of `cairn snapshot` and `cairn backup`.
cairn_library(cairn_cli_backup COLD
  SOURCES backup_command.cc copies.cc copy_command.cc repository.cc restic.cc snapshot_command.cc
  LINK cairn_backup_copying cairn_cli cairn_offline)

# A continuous backup must keep up with the cluster, so these files are optimised.
cairn_library(cairn_backup_copying COLD
  SOURCES backup_run.cc copy_log.cc keep_bases.cc log_call.cc save_backup.cc send_reports.cc snapshot_file.cc
  LINK cairn_cli cairn_offline OpenSSL::Crypto)
