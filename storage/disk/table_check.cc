#include "storage/disk/table_check.h"

#include <xxhash.h>

#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "rocksdb/file_system.h"
#include "rocksdb/options.h"
#include "rocksdb/sst_file_reader.h"
#include "storage/disk/rocksdb_util.h"

namespace cairn::storage {
namespace {

constexpr size_t kTableReadBytes = 256 << 10;

// The hash of a file's first bytes. Reads may come in any order.
class HashedPrefix {
 public:
  HashedPrefix() { XXH3_64bits_reset(state_.get()); }

  void OnRead(uint64_t offset, const rocksdb::Slice& bytes) {
    const uint64_t end = offset + bytes.size();
    if (offset > size_ || end <= size_) return;
    XXH3_64bits_update(state_.get(), bytes.data() + (size_ - offset), end - size_);
    size_ = end;
  }
  uint64_t size() const { return size_; }
  uint64_t hash() const { return XXH3_64bits_digest(state_.get()); }

 private:
  const std::unique_ptr<XXH3_state_t, decltype(&XXH3_freeState)> state_{XXH3_createState(), XXH3_freeState};
  uint64_t size_ = 0;
};

class HashedFile final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  HashedFile(std::unique_ptr<rocksdb::FSRandomAccessFile> file, HashedPrefix& prefix)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), prefix_(prefix) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    rocksdb::IOStatus status = target()->Read(offset, bytes, options, result, scratch, debug);
    if (status.ok()) prefix_.OnRead(offset, *result);
    return status;
  }

 private:
  HashedPrefix& prefix_;
};

// Serves one file.
class HashingFiles final : public rocksdb::FileSystemWrapper {
 public:
  HashingFiles(const std::shared_ptr<rocksdb::FileSystem>& base, HashedPrefix& prefix)
      : FileSystemWrapper(base), prefix_(prefix) {}
  const char* Name() const override { return "HashingFiles"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path, const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok()) *file = std::make_unique<HashedFile>(std::move(*file), prefix_);
    return status;
  }

 private:
  HashedPrefix& prefix_;
};

rocksdb::Status VerifyBlocks(rocksdb::Env* env, const std::string& path) {
  rocksdb::Options options;
  options.env = env;
  rocksdb::SstFileReader table(options);
  rocksdb::ReadOptions read;
  read.readahead_size = kTableReadBytes;
  const rocksdb::Status opened = table.Open(path);
  return opened.ok() ? table.VerifyChecksum(read) : opened;
}

// Reads what VerifyBlocks() did not read in order, such as the index and the footer.
rocksdb::Status ReadRest(rocksdb::Env* env, const std::string& path, const HashedPrefix& prefix) {
  std::unique_ptr<rocksdb::RandomAccessFile> file;
  rocksdb::Status status = env->NewRandomAccessFile(path, &file, rocksdb::EnvOptions());
  std::string buffer(kTableReadBytes, '\0');
  while (status.ok()) {
    rocksdb::Slice part;
    status = file->Read(prefix.size(), buffer.size(), &part, buffer.data());
    if (part.empty()) break;
  }
  return status;
}

}  // namespace

absl::StatusOr<uint64_t> ChecksumOfSoundTable(rocksdb::Env* env, const std::string& path) {
  HashedPrefix prefix;
  const std::unique_ptr<rocksdb::Env> hashing =
      rocksdb::NewCompositeEnv(std::make_shared<HashingFiles>(env->GetFileSystem(), prefix));
  rocksdb::Status status = VerifyBlocks(hashing.get(), path);
  if (status.ok()) status = ReadRest(hashing.get(), path, prefix);
  if (!status.ok()) return FromRocksDb(status, absl::StrCat("verifying ", path));
  return prefix.hash();
}

}  // namespace cairn::storage
