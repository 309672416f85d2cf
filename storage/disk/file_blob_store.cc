#include "storage/disk/file_blob_store.h"

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "storage/disk/file_util.h"
#include "storage/disk/gradual_delete.h"
#include "storage/disk/rocksdb_util.h"
#include "storage/ports/coding.h"

namespace cairn::storage {
namespace {

constexpr std::string_view kBlobMagic = "CAIRNBLB";
constexpr uint32_t kBlobFormat = 1;
constexpr size_t kHeaderSize = 16;
constexpr size_t kTrailerSize = 8;
constexpr std::string_view kTemporarySuffix = ".tmp";

bool IsTemporary(std::string_view name) { return name.ends_with(kTemporarySuffix); }

absl::Status CheckName(std::string_view name) {
  if (name.empty() || name.front() == '.' || IsTemporary(name) || name.find('/') != name.npos) {
    return absl::InvalidArgumentError(absl::StrCat("\"", std::string(name), "\" is no name for a blob"));
  }
  return absl::OkStatus();
}

struct HashStateFree {
  void operator()(XXH3_state_t* state) const { XXH3_freeState(state); }
};

class FileBlobWriter : public BlobWriter {
 public:
  explicit FileBlobWriter(StagedFile file) : file_(std::move(file)), hash_(XXH3_createState()) {
    XXH3_64bits_reset(hash_.get());
  }

  absl::Status Append(std::string_view bytes) override {
    XXH3_64bits_update(hash_.get(), bytes.data(), bytes.size());
    absl::Status status = file_.Write(bytes) ? absl::OkStatus() : ErrnoStatus(file_);
    written_ += bytes.size();
    if (written_ - written_back_ >= kWritebackBytes) {
      sync_file_range(file_.fd(), static_cast<off64_t>(written_back_),
                      static_cast<off64_t>(written_ - written_back_), SYNC_FILE_RANGE_WRITE);
      written_back_ = written_;
    }
    return status;
  }

  absl::Status Commit() override {
    CAIRN_CHECK(!file_.renamed()) << "blob " << file_.path() << " committed twice";
    char trailer[kTrailerSize];
    StoreLittle64(trailer, XXH3_64bits_digest(hash_.get()));
    if (file_.Write({trailer, sizeof trailer}) && file_.Commit()) return absl::OkStatus();
    absl::Status status = ErrnoStatus(file_);
    // Its writer takes it for lost: it must not be found later.
    if (file_.renamed()) unlink(file_.path().c_str());
    return status;
  }

 private:
  StagedFile file_;
  const std::unique_ptr<XXH3_state_t, HashStateFree> hash_;  // of header and content
  uint64_t written_ = 0, written_back_ = 0;
};

}  // namespace

absl::StatusOr<std::unique_ptr<FileBlobStore>> FileBlobStore::Open(std::string directory) {
  std::error_code error;
  std::filesystem::create_directories(directory, error);
  if (error) return ErrnoStatus(error.value(), "making", directory);
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    if (IsTemporary(entry.path().filename().string())) unlink(entry.path().c_str());
  }
  if (error) return ErrnoStatus(error.value(), "listing", directory);
  return std::unique_ptr<FileBlobStore>(new FileBlobStore(std::move(directory)));
}

absl::StatusOr<std::unique_ptr<BlobWriter>> FileBlobStore::Create(std::string_view name) {
  if (absl::Status status = CheckName(name); !status.ok()) return status;
  StagedFile file(absl::StrCat(directory_, "/", std::string(name)));
  if (!file.Create(file.path() + std::string(kTemporarySuffix), O_WRONLY | O_TRUNC)) return ErrnoStatus(file);
  auto writer = std::make_unique<FileBlobWriter>(std::move(file));
  std::string header(kBlobMagic);
  header.resize(kHeaderSize);
  StoreLittle32(header.data() + kBlobMagic.size(), kBlobFormat);
  if (absl::Status status = writer->Append(header); !status.ok()) return status;
  return writer;
}

absl::StatusOr<std::string> FileBlobStore::Read(std::string_view name) const {
  if (absl::Status status = CheckName(name); !status.ok()) return status;
  const std::string path = absl::StrCat(directory_, "/", std::string(name));
  absl::StatusOr<std::string> bytes = ReadFile(path);
  if (!bytes.ok()) return bytes.status();
  if (bytes->size() < kHeaderSize + kTrailerSize || !bytes->starts_with(kBlobMagic)) {
    return absl::DataLossError(
        absl::StrCat(path, " is no blob of cairn: it is too short or begins with other bytes"));
  }
  const uint32_t format = LoadLittle32(bytes->data() + kBlobMagic.size());
  if (format > kBlobFormat) return NewerFormatError(path, format, kBlobFormat);
  const size_t hashed = bytes->size() - kTrailerSize;
  if (LoadLittle64(bytes->data() + hashed) != XXH3_64bits(bytes->data(), hashed)) {
    return absl::DataLossError(absl::StrCat(path,
                                            " does not match its checksum: the disk gave back other bytes "
                                            "than were written"));
  }
  bytes->resize(hashed);
  bytes->erase(0, kHeaderSize);
  return bytes;
}

absl::Status FileBlobStore::Remove(std::string_view name) {
  if (absl::Status status = CheckName(name); !status.ok()) return status;
  const std::string path = absl::StrCat(directory_, "/", std::string(name));
  if (DeleteGradually(path.c_str()) != 0) return ErrnoStatus(errno, "removing", path);
  return SyncDirectory(directory_);
}

std::vector<std::string> FileBlobStore::List() const {
  std::vector<std::string> names;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, error)) {
    std::string name = entry.path().filename().string();
    if (!IsTemporary(name)) names.push_back(std::move(name));
  }
  std::sort(names.begin(), names.end());
  return names;
}

}  // namespace cairn::storage
