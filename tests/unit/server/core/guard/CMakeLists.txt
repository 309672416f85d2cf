cairn_test(guard_test
  SOURCES
    auto_compactor_test.cc
    command_kinds_test.cc
    history_relief_test.cc
    integrity_scan_test.cc
    orphaned_alarms_test.cc
    posix_volume_test.cc
    process_memory_test.cc
    short_room_test.cc
    space_test.cc
  LINK cairn_guard
  LABELS unit sanitized)
