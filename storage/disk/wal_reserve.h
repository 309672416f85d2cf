// Keeps written space ahead of the records of a write-ahead log (WAL). A small write then changes neither the
// file's size nor its extents, so its sync needs no write of the inode or of the file system's journal.
//
//   record | record | zeros | unused sector | unused sector | ...
//
// An unused sector is zeros, except for a mark at its end. RocksDB stops at the zeros. The mark tells a
// sector that a power cut left unwritten from one that the disk has lost, which torn_wal.h depends on.

#ifndef CAIRN_STORAGE_DISK_WAL_RESERVE_H_
#define CAIRN_STORAGE_DISK_WAL_RESERVE_H_

#include <cstdint>
#include <memory>
#include <string_view>

#include "rocksdb/file_system.h"

namespace cairn::storage {

inline constexpr uint64_t kSectorBytes = 512;

bool IsUnusedSector(std::string_view sector);
// Returns where the zeros after a record end. They include the next record's header.
uint64_t EndOfPadding(uint64_t end_of_record);

// `wal` must be empty, and support PositionedAppend() and Truncate(). Closing removes the reserve.
std::unique_ptr<rocksdb::FSWritableFile> WithReserve(std::unique_ptr<rocksdb::FSWritableFile> wal);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_WAL_RESERVE_H_
