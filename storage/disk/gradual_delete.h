// Deletes large files without holding up everybody's syncs. A file system that tells the device at once what
// is free (ext4 mounted with "discard", say) lets all syncs wait while it does so: 18 ms for a file of 32 MB
// (measured). Here the name goes at once, and the space in small steps behind it, 200 MB a second.
//
// Thread safety: all may be called from any thread.
#ifndef CAIRN_STORAGE_DISK_GRADUAL_DELETE_H_
#define CAIRN_STORAGE_DISK_GRADUAL_DELETE_H_

#include <cstdint>

#include "rocksdb/env.h"

namespace cairn::storage {

// As unlink(2), with its result and errno. Nobody may be reading the file: it would get shorter under them.
// One that has other names keeps its space.
int DeleteGradually(const char* path);

// Bytes of deleted files that are still to be given back: statvfs(2) does not count them as free yet.
uint64_t SpaceComingBack();

// Whether the steps follow each other without a pause. A flood of large puts deletes more than 200 MB a
// second, so its deleted files would otherwise fill any disk.
bool DeletionMustHurry(uint64_t backlog_files, uint64_t backlog_bytes, uint64_t free_bytes);

// RocksDB's default one, except that files are deleted gradually and write-ahead logs have a reserve
// (wal_reserve.h). Lives as long as the process.
rocksdb::Env* DefaultEnv();

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_GRADUAL_DELETE_H_
