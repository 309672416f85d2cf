// Reads the buckets of a bbolt file, such as a snapshot of etcd. The reader checks every offset, so any input
// gives rows or an error. Memory holds one path from the root to a leaf for each cursor.
//
// Thread safety: none; calls block.
// Ownership:     a cursor must not outlive its file.
#ifndef CAIRN_STORAGE_RECOVERY_BOLT_READER_H_
#define CAIRN_STORAGE_RECOVERY_BOLT_READER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/file.h"
#include "storage/recovery/backup_file.h"

namespace cairn::storage {

class BoltFile;

// Visits the rows of one bucket in ascending order of their keys.
class BoltCursor {
 public:
  // Moves to the first or next row. Returns false at the end and after an error.
  bool Next();
  // The views are valid until Next().
  std::string_view key() const { return key_; }
  std::string_view value() const { return value_; }
  const absl::Status& status() const { return status_; }
  uint64_t bytes_read() const { return bytes_read_; }

 private:
  friend class BoltFile;

  struct Node {
    std::string page;
    uint64_t id = 0;
    bool is_leaf = false;
    size_t count = 0;
    size_t next = 0;
  };

  // `bucket` is the value of the bucket's row, or empty for a bucket that does not exist.
  BoltCursor(const BoltFile& file, std::string_view bucket);
  bool Descend(uint64_t id);
  bool Push(uint64_t id, std::string page);
  bool TakeRow(const Node& leaf, size_t element);
  bool Fail(uint64_t id, std::string_view what);

  const BoltFile& file_;
  std::vector<Node> path_;
  std::vector<bool> visited_;  // by page
  std::string key_;
  std::string_view value_;
  bool is_bucket_ = false;
  uint64_t bytes_read_ = 0;
  absl::Status status_;
};

class BoltFile {
 public:
  // True if one of the meta pages has bbolt's magic number. False also if the file cannot be read.
  static bool Recognizes(const std::string& path);

  // Reads the whole file once, to check the SHA-256 at its end if there is one. DATA_LOSS: the file is
  // damaged or cut. FAILED_PRECONDITION: etcd has the file open, or the format is unknown.
  static absl::StatusOr<std::unique_ptr<BoltFile>> Open(const std::string& path, const Progress& progress);

  const std::string& path() const { return path_; }
  uint64_t bytes() const { return bytes_; }
  uint64_t used_bytes() const { return pages_ * page_bytes_; }
  // False for the file member/snap/db of a data directory.
  bool ends_with_sha256() const { return ends_with_sha256_; }
  // Covers all bytes before the checksum.
  const std::string& sha256() const { return sha256_; }

  std::vector<std::string> BucketNames() const;  // ascending
  bool HasBucket(std::string_view name) const { return buckets_.contains(name); }
  // A bucket that does not exist has no rows.
  BoltCursor Rows(std::string_view bucket) const;

  // Returns DATA_LOSS with the file's name and a next step.
  absl::Status Damaged(std::string_view what) const;

 private:
  friend class BoltCursor;

  explicit BoltFile(std::string path);
  absl::Status OpenAndLock();
  absl::Status Read(uint64_t offset, uint64_t bytes, std::string* out) const;
  std::vector<std::string> ReadMetaPages() const;
  absl::Status ChooseMetaPage(uint64_t* root);
  absl::Status CheckLength();
  absl::Status CheckSha256(const Progress& progress);
  absl::Status ReadBuckets(uint64_t root);

  const std::string path_;
  FileDescriptor file_;
  uint64_t bytes_ = 0;
  uint64_t page_bytes_ = 0;
  uint64_t pages_ = 0;
  bool ends_with_sha256_ = false;
  std::string sha256_;
  std::map<std::string, std::string, std::less<>> buckets_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_RECOVERY_BOLT_READER_H_
