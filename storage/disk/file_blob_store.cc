#include "storage/disk/file_blob_store.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "common/held_directory.h"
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

class FileBlobReader final : public BlobReader {
 public:
  explicit FileBlobReader(std::string path) : path_(std::move(path)), hash_(XXH3_createState()) {}

  absl::Status Open() {
    file_ = FileDescriptor(open(path_.c_str(), O_RDONLY | O_CLOEXEC));
    struct stat info{};
    if (!file_.valid() || fstat(file_.get(), &info) != 0) return ErrnoStatus(errno, "opening", path_);
    XXH3_64bits_reset(hash_.get());
    const auto size = static_cast<uint64_t>(info.st_size);
    if (absl::Status status = Fill(std::min<uint64_t>(size, kHeaderSize), &part_); !status.ok())
      return status;
    if (size < kHeaderSize + kTrailerSize || !part_.starts_with(kBlobMagic)) {
      return absl::DataLossError(absl::StrCat(
          WithRealPaths(path_), " is no blob of cairn: it is too short or begins with other bytes"));
    }
    left_ = size - kHeaderSize - kTrailerSize;
    const uint32_t format = LoadLittle32(part_.data() + kBlobMagic.size());
    if (format > kBlobFormat) return NewerFormatError(path_, format, kBlobFormat);
    return left_ == 0 ? CheckTrailer() : absl::OkStatus();
  }

  absl::StatusOr<std::string_view> Next(size_t bytes) override {
    absl::Status status = Fill(std::min<uint64_t>(bytes, left_), &part_);
    left_ -= part_.size();
    if (status.ok() && left_ == 0 && !part_.empty()) status = CheckTrailer();
    if (!status.ok()) return status;
    return std::string_view(part_);
  }
  uint64_t left() const override { return left_; }

 private:
  absl::Status Fill(size_t bytes, std::string* out) {
    out->resize(bytes);
    for (size_t at = 0; at < bytes;) {
      const ssize_t got = TEMP_FAILURE_RETRY(read(file_.get(), out->data() + at, bytes - at));
      if (got <= 0) return ErrnoStatus(got == 0 ? EIO : errno, "reading", path_);
      at += static_cast<size_t>(got);
    }
    XXH3_64bits_update(hash_.get(), out->data(), bytes);
    return absl::OkStatus();
  }

  absl::Status CheckTrailer() {
    const uint64_t expected = XXH3_64bits_digest(hash_.get());
    std::string trailer;
    absl::Status status = Fill(kTrailerSize, &trailer);
    if (!status.ok() || LoadLittle64(trailer.data()) == expected) return status;
    return absl::DataLossError(absl::StrCat(
        path_, " does not match its checksum: the disk gave back other bytes than were written"));
  }

  const std::string path_;
  const std::unique_ptr<XXH3_state_t, HashStateFree> hash_;
  FileDescriptor file_;
  std::string part_;
  uint64_t left_ = 0;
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

absl::StatusOr<std::unique_ptr<BlobReader>> FileBlobStore::OpenReader(std::string_view name) const {
  if (absl::Status status = CheckName(name); !status.ok()) return status;
  auto reader = std::make_unique<FileBlobReader>(absl::StrCat(directory_, "/", std::string(name)));
  if (absl::Status status = reader->Open(); !status.ok()) return status;
  return reader;
}

absl::StatusOr<std::string> FileBlobStore::Read(std::string_view name) const {
  const absl::StatusOr<std::unique_ptr<BlobReader>> reader = OpenReader(name);
  if (!reader.ok()) return reader.status();
  const absl::StatusOr<std::string_view> bytes = (*reader)->Next((*reader)->left());
  if (!bytes.ok()) return bytes.status();
  return std::string(*bytes);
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
