#include "storage/recovery/backup_file.h"

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <cerrno>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "storage/disk/file_util.h"
#include "storage/ports/coding.h"
#include "storage/ports/snapshot_manifest.h"
#include "storage/recovery/sha256.h"

namespace cairn::storage {
namespace {

constexpr std::string_view kMagic = "CAIRNBAK";
constexpr uint32_t kFormat = 1;
constexpr size_t kPrefixBytes = 16;  // magic, format, length of the manifest
constexpr size_t kHeaderChecksumBytes = 8;
constexpr size_t kMaxManifestBytes = 8 << 20;
constexpr size_t kReadBytes = 1 << 20;

class Xxh3 {
 public:
  Xxh3() : state_(XXH3_createState()) { Reset(); }
  void Reset() { XXH3_64bits_reset(state_.get()); }
  void Add(std::string_view bytes) { XXH3_64bits_update(state_.get(), bytes.data(), bytes.size()); }
  uint64_t value() const { return XXH3_64bits_digest(state_.get()); }

 private:
  struct Free {
    void operator()(XXH3_state_t* state) const { XXH3_freeState(state); }
  };
  const std::unique_ptr<XXH3_state_t, Free> state_;
};

std::string EncodeHeader(const SnapshotManifest& manifest) {
  const std::string text = ToProto(manifest).SerializeAsString();
  std::string header(kPrefixBytes, '\0');
  header.replace(0, kMagic.size(), kMagic);
  StoreLittle32(header.data() + 8, kFormat);
  StoreLittle32(header.data() + 12, static_cast<uint32_t>(text.size()));
  header += text;
  char checksum[kHeaderChecksumBytes];
  StoreLittle64(checksum, XXH3_64bits(header.data(), header.size()));
  return header.append(checksum, sizeof checksum);
}

uint64_t PaddingAfter(uint64_t bytes) {
  return (kSha256Alignment - bytes % kSha256Alignment) % kSha256Alignment;
}

absl::Status Damaged(const std::string& path, const std::string& what) {
  return absl::DataLossError(
      absl::StrCat(path, " is damaged: ", what, ". Do not restore it; take another backup"));
}

}  // namespace

class BackupReader::Digests {
 public:
  Sha256 all;
  Xxh3 file;
};

BackupReader::BackupReader(std::shared_ptr<SnapshotSource> source)
    : source_(std::move(source)),
      header_(EncodeHeader(source_->manifest())),
      digests_(std::make_unique<Digests>()) {
  const uint64_t before = header_.size() + source_->manifest().total_bytes();
  padding_ = PaddingAfter(before);
  total_ = before + padding_ + kSha256Bytes;
}

BackupReader::~BackupReader() = default;

absl::StatusOr<std::string> BackupReader::Next(size_t max_bytes) {
  std::string part;
  if (remaining_bytes() == 0 || max_bytes == 0) return part;
  if (absl::Status status = Produce(max_bytes, &part); !status.ok()) return status;
  made_ += part.size();
  return part;
}

absl::Status BackupReader::Produce(size_t max_bytes, std::string* part) {
  const uint64_t sha256_begin = total_ - kSha256Bytes;
  if (made_ >= sha256_begin) {
    if (sha256_.empty()) sha256_ = digests_->all.Finish();
    *part = sha256_.substr(made_ - sha256_begin, max_bytes);
    return absl::OkStatus();
  }
  if (made_ < header_.size()) {
    *part = header_.substr(made_, max_bytes);
  } else if (made_ < sha256_begin - padding_) {
    if (absl::Status status = ProduceContent(max_bytes, part); !status.ok()) return status;
  } else {
    part->assign(std::min<uint64_t>(sha256_begin - made_, max_bytes), '\0');
  }
  digests_->all.Add(*part);
  return absl::OkStatus();
}

absl::Status BackupReader::ProduceContent(size_t max_bytes, std::string* part) {
  const std::vector<SnapshotFile>& files = source_->manifest().files;
  while (files[file_].bytes == offset_) ++file_, offset_ = 0;  // empty ones
  const SnapshotFile& file = files[file_];
  const size_t bytes = static_cast<size_t>(std::min<uint64_t>(max_bytes, file.bytes - offset_));
  if (absl::Status status = source_->Read(file_, offset_, bytes, part); !status.ok()) return status;
  if (part->size() != bytes) return absl::DataLossError(absl::StrCat(file.name, " is shorter than it was"));
  if (offset_ == 0) digests_->file.Reset();
  digests_->file.Add(*part);
  offset_ += bytes;
  if (offset_ < file.bytes) return absl::OkStatus();
  if (digests_->file.value() != file.checksum) {
    return absl::DataLossError(absl::StrCat(file.name, " of the snapshot does not match its checksum"));
  }
  ++file_;
  offset_ = 0;
  return absl::OkStatus();
}

// --- Reading a file ---

namespace {

class BackupFile {
 public:
  BackupFile(std::string path, const Progress& progress) : path_(std::move(path)), progress_(progress) {}

  absl::Status Open() {
    file_ = FileDescriptor(open(path_.c_str(), O_RDONLY | O_CLOEXEC));
    if (!file_.valid()) return ErrnoStatus(errno, "opening", path_);
    const off_t size = lseek(file_.get(), 0, SEEK_END);
    if (size < 0 || lseek(file_.get(), 0, SEEK_SET) < 0) return ErrnoStatus(errno, "reading", path_);
    info_.bytes = static_cast<uint64_t>(size);
    return absl::OkStatus();
  }

  absl::Status ReadHeader() {
    std::string header;
    if (absl::Status status = Read(kPrefixBytes, &header); !status.ok() || !header.starts_with(kMagic)) {
      return absl::FailedPreconditionError(absl::StrCat(
          path_,
          " is no backup made by cairn and no snapshot of etcd, or it is cut short. Use another file"));
    }
    const uint32_t format = LoadLittle32(header.data() + 8);
    if (format > kFormat) {
      return absl::FailedPreconditionError(absl::StrCat(path_, " was written by a newer version: format ",
                                                        format, ", this one reads up to ", kFormat));
    }
    const size_t manifest_bytes = LoadLittle32(header.data() + 12);
    if (manifest_bytes > kMaxManifestBytes) return Damaged(path_, "its header makes no sense");
    std::string rest;
    absl::Status status = Read(manifest_bytes + kHeaderChecksumBytes, &rest);
    if (!status.ok()) return status;
    header += rest;
    const size_t checked = kPrefixBytes + manifest_bytes;
    internal::SnapshotManifest proto;
    if (LoadLittle64(header.data() + checked) != XXH3_64bits(header.data(), checked) ||
        !proto.ParseFromArray(header.data() + kPrefixBytes, static_cast<int>(manifest_bytes))) {
      return Damaged(path_, "its header does not match its checksum");
    }
    absl::StatusOr<SnapshotManifest> manifest = FromProto(proto);
    if (!manifest.ok()) return manifest.status();
    info_.manifest = *std::move(manifest);
    const uint64_t before = header.size() + info_.manifest.total_bytes();
    padding_ = PaddingAfter(before);
    const uint64_t whole = before + padding_ + kSha256Bytes;
    if (whole == info_.bytes) return absl::OkStatus();
    return Damaged(path_, absl::StrCat("it has ", info_.bytes, " bytes instead of ", whole));
  }

  // Into `directory`, or nowhere if that is empty.
  absl::Status ReadFiles(const std::string& directory) {
    for (const SnapshotFile& file : info_.manifest.files) {
      absl::Status status = ReadOne(file, directory.empty() ? "" : directory + "/" + file.name);
      if (!status.ok()) return status;
    }
    return directory.empty() ? absl::OkStatus() : SyncDirectory(directory);
  }

  absl::Status ReadEnd() {
    std::string bytes;
    if (absl::Status status = Read(padding_, &bytes); !status.ok()) return status;
    const std::string expected = sha256_.Finish();
    if (absl::Status status = ReadUnhashed(kSha256Bytes, &bytes); !status.ok()) return status;
    if (bytes != expected) return Damaged(path_, "it does not match the SHA-256 at its end");
    info_.sha256 = bytes;
    return absl::OkStatus();
  }

  BackupInfo TakeInfo() { return std::move(info_); }

 private:
  absl::Status Read(size_t bytes, std::string* out) {
    absl::Status status = ReadUnhashed(bytes, out);
    if (status.ok()) sha256_.Add(*out);
    return status;
  }

  absl::Status ReadUnhashed(size_t bytes, std::string* out) {
    out->resize(bytes);
    for (size_t at = 0; at < bytes;) {
      const ssize_t got = read(file_.get(), out->data() + at, bytes - at);
      if (got < 0 && errno == EINTR) continue;
      if (got < 0) return ErrnoStatus(errno, "reading", path_);
      if (got == 0) return Damaged(path_, "it is cut short");
      at += static_cast<size_t>(got);
    }
    done_ += bytes;
    if (progress_) progress_(done_, info_.bytes);
    return absl::OkStatus();
  }

  absl::Status ReadOne(const SnapshotFile& file, const std::string& to) {
    FileDescriptor out;
    if (!to.empty()) {
      out = FileDescriptor(open(to.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
      if (!out.valid()) return ErrnoStatus(errno, "creating", to);
    }
    Xxh3 checksum;
    std::string part;
    for (uint64_t left = file.bytes; left > 0; left -= part.size()) {
      absl::Status status = Read(static_cast<size_t>(std::min<uint64_t>(left, kReadBytes)), &part);
      if (status.ok() && out.valid()) status = WriteAll(out.get(), part, to);
      if (!status.ok()) return status;
      checksum.Add(part);
    }
    if (checksum.value() != file.checksum) {
      return Damaged(path_, absl::StrCat(file.name, " in it does not match its checksum"));
    }
    if (out.valid() && fsync(out.get()) != 0) return ErrnoStatus(errno, "syncing", to);
    return absl::OkStatus();
  }

  const std::string path_;
  const Progress& progress_;
  FileDescriptor file_;
  BackupInfo info_;
  uint64_t padding_ = 0;
  uint64_t done_ = 0;
  Sha256 sha256_;
};

}  // namespace

bool BeginsLikeBackup(const std::string& path) {
  const FileDescriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK));
  std::string magic(kMagic.size(), '\0');
  return file.valid() && pread(file.get(), magic.data(), magic.size(), 0) > 0 && magic == kMagic;
}

absl::StatusOr<BackupInfo> ExtractBackup(const std::string& path, const std::string& directory,
                                         const Progress& progress) {
  BackupFile file(path, progress);
  absl::Status status = file.Open();
  if (status.ok()) status = file.ReadHeader();
  if (status.ok()) status = file.ReadFiles(directory);
  if (status.ok()) status = file.ReadEnd();
  if (!status.ok()) return status;
  return file.TakeInfo();
}

}  // namespace cairn::storage
