// Finds files that another program has removed from an open database. The process can still use them, but
// its next start cannot.
//
// Thread safety: safe. All calls block.
#ifndef CAIRN_STORAGE_DISK_LOST_FILES_H_
#define CAIRN_STORAGE_DISK_LOST_FILES_H_

#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "rocksdb/db.h"

namespace cairn::storage {

// False for any other error than a missing name, such as a lack of descriptors.
bool IsFileGone(const std::string& path);

struct FileSighting {
  uint64_t inode = 0;
  uint64_t bytes = 0;
};
std::optional<FileSighting> SightFile(const std::string& path);
// For a file that only grows: true if it is gone, shorter than `before`, or another file of the same name.
bool IsFileLostSince(const std::string& path, const FileSighting& before);

// Watches a database's tables and their list. WalEnv watches the write-ahead logs.
class LostFiles {
 public:
  // Returns the path of a lost file outside the database, or nothing.
  using FindOther = std::function<std::string()>;

  // `find_other` may be empty.
  LostFiles(rocksdb::DB& db, FindOther find_other) : db_(db), find_other_(std::move(find_other)) {}

  // Returns the path of a lost file, or nothing.
  std::string Find();

 private:
  std::string FindSuspect();

  rocksdb::DB& db_;
  const FindOther find_other_;
  std::mutex mutex_;
  std::string manifest_;  // This field and the next are guarded by mutex_.
  uint64_t manifest_inode_ = 0;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_LOST_FILES_H_
