# Backup files, restore and verification.
# The server needs only the two forms of backups.
cairn_library(cairn_etcd_files WARM
  SOURCES bolt_reader.cc bolt_writer.cc etcd_export.cc etcd_import.cc etcd_schema.cc needed_keys.cc
  LINK cairn_storage Boost::headers OpenSSL::Crypto)
cairn_library(cairn_backup WARM SOURCES backup_file.cc LINK cairn_etcd_files)
cairn_library(cairn_recovery WARM SOURCES restore.cc survivor_log.cc verify.cc LINK cairn_backup)
# The folder of a continuous backup.
cairn_library(cairn_point_in_time WARM
  SOURCES backup_folder.cc backup_retention.cc frozen_folder.cc log_segments.cc point_in_time.cc
          replaced_clusters.cc
  LINK cairn_recovery)
