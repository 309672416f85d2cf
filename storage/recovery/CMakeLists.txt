# Backup files, restore and verification.
# The server needs only the backup format.
cairn_library(cairn_backup SOURCES backup_file.cc LINK cairn_storage OpenSSL::Crypto)
cairn_library(cairn_recovery SOURCES restore.cc verify.cc LINK cairn_backup)
# The folder of a continuous backup.
cairn_library(cairn_point_in_time
  SOURCES backup_folder.cc backup_retention.cc log_segments.cc point_in_time.cc
  LINK cairn_recovery)
