# The commands of `cairn snapshot` and `cairn backup`.
cairn_library(cairn_cli_backup COLD
  SOURCES backup_command.cc backup_run.cc copy_log.cc keep_bases.cc log_call.cc save_backup.cc send_reports.cc
          snapshot_command.cc snapshot_file.cc
  LINK cairn_cli cairn_offline OpenSSL::Crypto)
