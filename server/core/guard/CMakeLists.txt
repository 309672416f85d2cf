# Quota, disk guard, automatic compaction and the integrity scan.
cairn_library(cairn_guard
  SOURCES auto_compactor.cc disk_guard.cc guard.cc history_relief.cc integrity_scan.cc memory_guard.cc posix_volume.cc
          orphaned_alarms.cc process_memory.cc quota.cc space_alarm.cc voters_room.cc
  LINK cairn_kernel)
