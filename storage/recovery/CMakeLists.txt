# Backup files, restore and verification.
# The server needs only the backup format.
cairn_library(cairn_backup SOURCES backup_file.cc LINK cairn_storage OpenSSL::Crypto)
cairn_library(cairn_recovery SOURCES restore.cc verify.cc LINK cairn_backup)
