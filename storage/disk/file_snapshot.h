// Snapshots as files in a directory: the side that reads and the side that writes.
//
// Thread safety: as SnapshotSource and SnapshotSink; ChecksumCache is one thread's.
// Survives a crash: a whole file that was received; of one that is not whole some first part, which its
//                   checksum covers once it is.
#ifndef CAIRN_STORAGE_DISK_FILE_SNAPSHOT_H_
#define CAIRN_STORAGE_DISK_FILE_SNAPSHOT_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "rocksdb/env.h"
#include "storage/disk/directory_remover.h"
#include "storage/ports/snapshot.h"

namespace cairn::storage {

// By name and size: tables never change and their names are never used again within one database.
using ChecksumCache = std::map<std::pair<std::string, uint64_t>, uint64_t>;

// XXH3 of a file's content.
absl::StatusOr<uint64_t> FileChecksum(rocksdb::Env* env, const std::string& path);

// The files that make up a database in `directory`, by name, with size and checksum; RocksDB's own logs and
// lock are none of them. `cache` may be nullptr. CANCELLED: `ended` has become true meanwhile.
absl::StatusOr<std::vector<SnapshotFile>> DescribeFiles(rocksdb::Env* env, const std::string& directory,
                                                        ChecksumCache* cache, const std::atomic<bool>& ended);

class FileSnapshotSource : public SnapshotSource {
 public:
  // `remover` removes the directory at the end; nullptr: it stays.
  FileSnapshotSource(SnapshotManifest manifest, std::string directory, rocksdb::Env* env,
                     std::shared_ptr<DirectoryRemover> remover);
  ~FileSnapshotSource() override;

  const SnapshotManifest& manifest() const override { return manifest_; }
  absl::Status Read(size_t file, uint64_t offset, size_t bytes, std::string* out) override;
  uint64_t ReplacedBytes() const override;
  absl::StatusOr<std::unique_ptr<StateEngine>> OpenState() const override;

 private:
  const SnapshotManifest manifest_;
  const std::string directory_;
  rocksdb::Env* const env_;
  const std::shared_ptr<DirectoryRemover> remover_;
  std::mutex reading_;    // callers that share a snapshot read it on threads of their own
  size_t open_file_ = 0;  // which one `open_` is; guarded by reading_, as `open_`
  std::unique_ptr<rocksdb::RandomAccessFile> open_;
};

// Which of the sinks of a directory counts: the one made last.
struct SinkTurn {
  std::atomic<uint64_t> newest{0};
};

class FileSnapshotSink : public SnapshotSink {
 public:
  // Keeps what is there of the manifest's files, checked, and removes all else. RESOURCE_EXHAUSTED: the disk
  // has no room for the rest. Blocks.
  static absl::StatusOr<std::shared_ptr<FileSnapshotSink>> Open(const SnapshotManifest& manifest,
                                                                std::string directory, rocksdb::Env* env,
                                                                std::shared_ptr<SinkTurn> turn,
                                                                uint64_t number);
  ~FileSnapshotSink() override;

  const SnapshotManifest& manifest() const { return manifest_; }
  // Where file number `file` lies, or will. Named after its content, too: members give the same names to
  // files that are not the same.
  std::string PathOf(size_t file) const { return directory_ + "/" + NameOf(manifest_.files[file]); }
  absl::Status CheckTurn() const;

  std::vector<uint64_t> present() const override { return present_; }
  absl::Status Write(size_t file, uint64_t offset, std::string_view bytes) override;
  absl::Status Finish() override;

 private:
  struct Hash;

  FileSnapshotSink(SnapshotManifest manifest, std::string directory, rocksdb::Env* env,
                   std::shared_ptr<SinkTurn> turn, uint64_t number);
  absl::Status FindPresent();
  absl::Status OpenForAppend(size_t file);
  absl::Status Complete(size_t file);
  static std::string NameOf(const SnapshotFile& file);

  const SnapshotManifest manifest_;
  const std::string directory_;
  rocksdb::Env* const env_;
  const std::shared_ptr<SinkTurn> turn_;
  const uint64_t number_;

  std::vector<uint64_t> present_;
  size_t open_file_ = 0;  // which one `open_` is
  std::unique_ptr<rocksdb::WritableFile> open_;
  uint64_t written_back_ = 0;   // bytes of it that the disk was given
  std::unique_ptr<Hash> hash_;  // of what is present of it
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_FILE_SNAPSHOT_H_
