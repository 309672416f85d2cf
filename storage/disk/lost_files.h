// Finds files that another program has removed from an open database. The process can still use them, but
// its next start cannot.
//
// Thread safety: free functions; they block.
#ifndef CAIRN_STORAGE_DISK_LOST_FILES_H_
#define CAIRN_STORAGE_DISK_LOST_FILES_H_

#include <string>

#include "rocksdb/db.h"

namespace cairn::storage {

// False for any other error than a missing name, such as a lack of descriptors.
bool IsFileGone(const std::string& path);

// Returns the path of a missing table or list of tables, or nothing. WalEnv watches the write-ahead logs.
std::string FindLostFileOf(rocksdb::DB& db);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_LOST_FILES_H_
