// Checks a table of a snapshot before a member offers it.

#ifndef CAIRN_STORAGE_DISK_TABLE_CHECK_H_
#define CAIRN_STORAGE_DISK_TABLE_CHECK_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "rocksdb/env.h"

namespace cairn::storage {

// Returns the same checksum as FileChecksum(), or DATA_LOSS if a block of the table is damaged. A checksum
// alone would vouch for damaged bytes. One pass over the file does both.
absl::StatusOr<uint64_t> ChecksumOfSoundTable(rocksdb::Env* env, const std::string& path);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_TABLE_CHECK_H_
