cairn_test(storage_backup_test
  SOURCES
    backup_test.cc
    ${unit}/storage/ports/free_space_test.cc
  LINK cairn_recovery OpenSSL::Crypto
  LABELS unit sanitized threads)
cairn_test(storage_verify_test SOURCES verify_test.cc torn_state_test.cc LINK cairn_recovery LABELS unit sanitized)
