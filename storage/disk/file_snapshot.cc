#include "storage/disk/file_snapshot.h"

#include <xxhash.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/held_directory.h"
#include "rocksdb/options.h"
#include "storage/disk/file_util.h"
#include "storage/disk/gradual_delete.h"
#include "storage/disk/rocksdb_state_engine.h"
#include "storage/disk/rocksdb_util.h"
#include "storage/disk/snapshot_meta.h"
#include "storage/disk/table_check.h"
#include "storage/ports/free_space.h"

namespace cairn::storage {
namespace {

constexpr size_t kReadBytes = 1 << 20;

struct ChecksumStateFree {
  void operator()(XXH3_state_t* state) const { XXH3_freeState(state); }
};

// Calls `visit` with the parts of the file's content, in order.
template <typename Visit>
absl::Status ReadThrough(rocksdb::Env* env, const std::string& path, Visit visit) {
  std::unique_ptr<rocksdb::SequentialFile> file;
  rocksdb::Status status = env->NewSequentialFile(path, &file, rocksdb::EnvOptions());
  std::string buffer(kReadBytes, '\0');
  while (status.ok()) {
    rocksdb::Slice part;
    status = file->Read(buffer.size(), &part, buffer.data());
    if (!status.ok() || part.empty()) break;
    visit(ToView(part));
  }
  return FromRocksDb(status, absl::StrCat("reading ", path));
}

absl::Status SyncFile(rocksdb::Env* env, const std::string& path) {
  std::unique_ptr<rocksdb::WritableFile> file;
  rocksdb::Status status = env->ReopenWritableFile(path, &file, rocksdb::EnvOptions());
  if (status.ok()) status = file->Sync();
  if (status.ok()) status = file->Close();
  return FromRocksDb(status, absl::StrCat("syncing ", path));
}

bool BelongsToDatabase(const std::string& name) {
  return name == "CURRENT" || name.ends_with(".sst") || name.starts_with("MANIFEST-") ||
         name.starts_with("OPTIONS-");
}

}  // namespace

struct FileSnapshotSink::Hash {
  Hash() : state(XXH3_createState()) { XXH3_64bits_reset(state.get()); }
  void Add(std::string_view bytes) { XXH3_64bits_update(state.get(), bytes.data(), bytes.size()); }
  uint64_t value() const { return XXH3_64bits_digest(state.get()); }
  const std::unique_ptr<XXH3_state_t, ChecksumStateFree> state;
};

absl::StatusOr<uint64_t> FileChecksum(rocksdb::Env* env, const std::string& path) {
  const std::unique_ptr<XXH3_state_t, ChecksumStateFree> hash(XXH3_createState());
  XXH3_64bits_reset(hash.get());
  absl::Status status = ReadThrough(
      env, path, [&](std::string_view part) { XXH3_64bits_update(hash.get(), part.data(), part.size()); });
  if (!status.ok()) return status;
  return XXH3_64bits_digest(hash.get());
}

absl::StatusOr<std::vector<SnapshotFile>> DescribeFiles(rocksdb::Env* env, const std::string& directory,
                                                        ChecksumCache* cache,
                                                        const std::atomic<bool>& ended) {
  std::vector<std::string> names;
  if (auto status = env->GetChildren(directory, &names); !status.ok()) {
    return FromRocksDb(status, absl::StrCat("listing ", directory));
  }
  std::sort(names.begin(), names.end());
  std::vector<SnapshotFile> files;
  ChecksumCache still_there;
  for (const std::string& name : names) {
    if (!BelongsToDatabase(name)) continue;
    if (ended) return absl::CancelledError("the member stops");
    const std::string path = directory + "/" + name;
    SnapshotFile file{name, 0, 0};
    if (auto status = env->GetFileSize(path, &file.bytes); !status.ok()) {
      return FromRocksDb(status, absl::StrCat("reading ", path));
    }
    const std::pair<std::string, uint64_t> key(name, file.bytes);
    const bool table = name.ends_with(".sst");
    if (cache != nullptr && table && cache->contains(key)) {
      file.checksum = cache->at(key);
    } else {
      absl::StatusOr<uint64_t> checksum = table ? ChecksumOfSoundTable(env, path) : FileChecksum(env, path);
      if (!checksum.ok()) return checksum.status();
      file.checksum = *checksum;
    }
    if (table) still_there[key] = file.checksum;
    files.push_back(std::move(file));
  }
  if (cache != nullptr) *cache = std::move(still_there);
  return files;
}

// --- Reading ---

FileSnapshotSource::FileSnapshotSource(SnapshotManifest manifest, std::string directory, rocksdb::Env* env,
                                       std::shared_ptr<DirectoryRemover> remover)
    : manifest_(std::move(manifest)),
      directory_(std::move(directory)),
      env_(env),
      remover_(std::move(remover)) {}

FileSnapshotSource::~FileSnapshotSource() {
  open_.reset();
  if (remover_ != nullptr) remover_->Remove(directory_);
}

absl::Status FileSnapshotSource::Read(size_t file, uint64_t offset, size_t bytes, std::string* out) {
  if (file >= manifest_.files.size() || offset > manifest_.files[file].bytes) {
    return absl::OutOfRangeError(absl::StrCat("no byte ", offset, " of file ", file, " of the snapshot"));
  }
  const std::string path = directory_ + "/" + manifest_.files[file].name;
  const std::lock_guard one_at_a_time(reading_);
  if (open_ == nullptr || open_file_ != file) {
    open_.reset();
    if (auto status = env_->NewRandomAccessFile(path, &open_, rocksdb::EnvOptions()); !status.ok()) {
      return FromRocksDb(status, absl::StrCat("opening ", path));
    }
    open_file_ = file;
  }
  bytes = static_cast<size_t>(std::min<uint64_t>(bytes, manifest_.files[file].bytes - offset));
  out->resize(bytes);
  rocksdb::Slice read;
  if (auto status = open_->Read(offset, bytes, &read, out->data()); !status.ok()) {
    return FromRocksDb(status, absl::StrCat("reading ", path));
  }
  if (read.size() != bytes)
    return absl::DataLossError(absl::StrCat(WithRealPaths(path), " has become shorter"));
  if (read.data() != out->data()) out->assign(read.data(), read.size());
  return absl::OkStatus();
}

// A snapshot's tables are hard links to those of the state.
uint64_t FileSnapshotSource::ReplacedBytes() const {
  uint64_t bytes = 0;
  for (const SnapshotFile& file : manifest_.files) {
    uint64_t links = 0;
    if (file.name.ends_with(".sst") && env_->NumFileLinks(directory_ + "/" + file.name, &links).ok() &&
        links == 1)
      bytes += file.bytes;
  }
  return bytes;
}

absl::StatusOr<std::unique_ptr<StateEngine>> FileSnapshotSource::OpenState() const {
  RocksDbStateEngineOptions options;
  options.path = directory_;
  options.env = env_;
  options.read_only = true;
  options.post = [](absl::AnyInvocable<void()> call) { call(); };
  // Readers scan the copy, and the member needs the memory and the descriptors.
  options.block_cache_bytes = 1 << 20;
  options.max_open_files = 20;
  return RocksDbStateEngine::Open(std::move(options));
}

// --- Writing ---

absl::StatusOr<std::shared_ptr<FileSnapshotSink>> FileSnapshotSink::Open(const SnapshotManifest& manifest,
                                                                         std::string directory,
                                                                         rocksdb::Env* env,
                                                                         std::shared_ptr<SinkTurn> turn,
                                                                         uint64_t number) {
  std::shared_ptr<FileSnapshotSink> sink(
      new FileSnapshotSink(manifest, std::move(directory), env, std::move(turn), number));
  absl::Status status = CheckManifest(manifest);
  if (status.ok()) status = sink->CheckTurn();
  if (status.ok()) status = sink->FindPresent();
  if (!status.ok()) return status;
  return sink;
}

FileSnapshotSink::FileSnapshotSink(SnapshotManifest manifest, std::string directory, rocksdb::Env* env,
                                   std::shared_ptr<SinkTurn> turn, uint64_t number)
    : manifest_(std::move(manifest)),
      directory_(std::move(directory)),
      env_(env),
      turn_(std::move(turn)),
      number_(number),
      present_(manifest_.files.size()) {}

FileSnapshotSink::~FileSnapshotSink() = default;

std::string FileSnapshotSink::NameOf(const SnapshotFile& file) {
  return absl::StrCat(absl::Hex(file.checksum, absl::kZeroPad16), "-", file.name);
}

absl::Status FileSnapshotSink::CheckTurn() const {
  if (turn_->newest == number_) return absl::OkStatus();
  return absl::FailedPreconditionError("another snapshot is being received by now");
}

absl::Status FileSnapshotSink::FindPresent() {
  if (auto status = env_->CreateDirIfMissing(directory_); !status.ok()) {
    return FromRocksDb(status, absl::StrCat("making ", directory_));
  }
  std::vector<std::string> names;
  if (auto status = env_->GetChildren(directory_, &names); !status.ok()) {
    return FromRocksDb(status, absl::StrCat("listing ", directory_));
  }
  std::map<std::string, size_t> wanted;
  for (size_t i = 0; i < manifest_.files.size(); ++i) wanted[NameOf(manifest_.files[i])] = i;
  for (const std::string& name : names) {
    if (name == "." || name == "..") continue;
    if (absl::Status status = CheckTurn(); !status.ok()) return status;
    const std::string path = directory_ + "/" + name;
    const auto found = wanted.find(name);
    uint64_t bytes = 0;
    bool keep = found != wanted.end() && env_->GetFileSize(path, &bytes).ok() &&
                bytes <= manifest_.files[found->second].bytes;
    if (keep && bytes == manifest_.files[found->second].bytes) {
      const absl::StatusOr<uint64_t> checksum = FileChecksum(env_, path);
      // A process that was killed may have written all of it and not come to the sync.
      keep =
          checksum.ok() && *checksum == manifest_.files[found->second].checksum && SyncFile(env_, path).ok();
    }
    if (keep) {
      present_[found->second] = bytes;
    } else if (auto status = env_->DeleteFile(path); !status.ok()) {
      return FromRocksDb(status, absl::StrCat("removing ", path));
    }
  }
  uint64_t missing = manifest_.total_bytes();
  for (uint64_t bytes : present_) missing -= bytes;
  std::error_code error;
  const std::filesystem::space_info volume = std::filesystem::space(directory_, error);
  const uint64_t spare = error ? 0 : SpareForSnapshot(volume.capacity);
  const bool fits = error || volume.available >= missing + spare;
  if (!fits && volume.available + SpaceComingBack() >= missing + spare) {
    return absl::UnavailableError("deleted files are still giving their space back: it will be tried again");
  }
  if (!fits) {
    return absl::ResourceExhaustedError(absl::StrCat("the snapshot needs ", missing, " more bytes, and ",
                                                     spare, " have to stay free; ", volume.available,
                                                     " are free: make room on the disk of ", directory_));
  }
  return absl::OkStatus();
}

absl::Status FileSnapshotSink::OpenForAppend(size_t file) {
  if (open_ != nullptr && open_file_ == file) return absl::OkStatus();
  open_.reset();
  hash_ = std::make_unique<Hash>();
  const std::string path = PathOf(file);
  rocksdb::EnvOptions options;
  options.strict_bytes_per_sync = true;  // never more than two parts on their way to the disk
  rocksdb::Status opened;
  if (present_[file] == 0) {
    opened = env_->NewWritableFile(path, &open_, options);
  } else {
    absl::Status read = ReadThrough(env_, path, [this](std::string_view part) { hash_->Add(part); });
    if (!read.ok()) return read;
    opened = env_->ReopenWritableFile(path, &open_, options);
  }
  if (!opened.ok()) return FromRocksDb(opened, absl::StrCat("opening ", path));
  open_file_ = file;
  written_back_ = present_[file];
  return absl::OkStatus();
}

absl::Status FileSnapshotSink::Write(size_t file, uint64_t offset, std::string_view bytes) {
  if (absl::Status status = CheckTurn(); !status.ok()) return status;
  if (file >= manifest_.files.size() || offset != present_[file] ||
      bytes.size() > manifest_.files[file].bytes - offset) {
    return absl::InvalidArgumentError(absl::StrCat("bytes ", offset, " to ", offset + bytes.size(),
                                                   " of file ", file,
                                                   " of the snapshot are not those that come next"));
  }
  if (absl::Status status = OpenForAppend(file); !status.ok()) return status;
  rocksdb::Status status = open_->Append(ToSlice(bytes));
  const uint64_t end = present_[file] + bytes.size();
  if (status.ok() && end - written_back_ >= kWritebackBytes) {
    // An error told here is told to nobody again, not even to who syncs the file.
    status = open_->RangeSync(written_back_, end - written_back_);
    written_back_ = end;
  }
  if (!status.ok()) {
    // How much of it is in the file is not known: it begins anew.
    open_.reset();
    env_->DeleteFile(PathOf(file)).PermitUncheckedError();
    present_[file] = 0;
    return FromRocksDb(status, absl::StrCat("writing ", PathOf(file)));
  }
  hash_->Add(bytes);
  present_[file] = end;
  return present_[file] == manifest_.files[file].bytes ? Complete(file) : absl::OkStatus();
}

absl::Status FileSnapshotSink::Complete(size_t file) {
  const std::string path = PathOf(file);
  rocksdb::Status status = open_->Sync();
  if (status.ok()) status = open_->Close();
  open_.reset();
  const bool good = hash_->value() == manifest_.files[file].checksum;
  if (status.ok() && good) return absl::OkStatus();
  present_[file] = 0;
  env_->DeleteFile(path).PermitUncheckedError();
  if (!status.ok()) return FromRocksDb(status, absl::StrCat("syncing ", path));
  return absl::DataLossError(absl::StrCat(path, " was received and does not match its checksum"));
}

absl::Status FileSnapshotSink::Finish() {
  if (absl::Status status = CheckTurn(); !status.ok()) return status;
  for (size_t i = 0; i < present_.size(); ++i) {
    if (manifest_.files[i].bytes == 0) {
      absl::Status made = OpenForAppend(i);
      if (made.ok()) made = Complete(i);
      if (!made.ok()) return made;
    } else if (present_[i] != manifest_.files[i].bytes) {
      return absl::FailedPreconditionError(absl::StrCat(manifest_.files[i].name, " is not whole"));
    }
  }
  return SyncDirectory(env_, directory_);
}

}  // namespace cairn::storage
