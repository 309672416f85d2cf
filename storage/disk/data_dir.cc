#include "storage/disk/data_dir.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>
#include <xxhash.h>

#include <cerrno>
#include <filesystem>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/format_id.h"
#include "storage/disk/lost_files.h"
#include "storage/disk/rocksdb_util.h"

namespace cairn::storage {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kDirectoryFormat = 1;
constexpr const char* kFirstLine = "cairn data directory";

std::string LockPath(const std::string& path) { return path + "/LOCK"; }
std::string MarkerPath(const std::string& path) { return path + "/INITIALISING"; }
std::string OutdatedPath(const std::string& path) { return path + "/OUTDATED"; }
std::string IdentityPath(const std::string& path) { return path + "/identity"; }
std::string RestoringPath(const std::string& path) { return absl::StrCat(path, "/", kRestoringDirectory); }

std::string EncodeIdentity(const Identity& identity) {
  std::string text = absl::StrCat(kFirstLine, "\nformat: ", kDirectoryFormat,
                                  "\ncluster_id: ", FormatId(identity.cluster_id),
                                  "\nmember_id: ", FormatId(identity.member_id.value()),
                                  "\nincarnation_id: ", FormatId(identity.incarnation_id), "\n");
  absl::StrAppend(&text, "checksum: ", FormatId(XXH3_64bits(text.data(), text.size())), "\n");
  return text;
}

std::optional<uint64_t> HexField(absl::string_view line, absl::string_view name) {
  const std::string prefix = absl::StrCat(name, ": ");
  uint64_t value = 0;
  if (line.substr(0, prefix.size()) != prefix || !absl::SimpleHexAtoi(line.substr(prefix.size()), &value)) {
    return std::nullopt;
  }
  return value;
}

absl::StatusOr<Identity> DecodeIdentity(const std::string& text, const std::string& path) {
  const absl::Status damaged = absl::DataLossError(absl::StrCat(
      WithRealPaths(path),
      " is damaged or not cairn's: replace this member from a healthy one (cairn member replace) "
      "and give the new one an empty directory; if it is the only one, restore a backup"));
  const std::vector<absl::string_view> lines = absl::StrSplit(text, '\n');
  // The first two lines keep their form in every format, so that an old program can tell what it has before
  // it.
  uint64_t format = 0;
  if (lines.size() < 2 || lines[0] != kFirstLine || lines[1].substr(0, 8) != "format: " ||
      !absl::SimpleAtoi(lines[1].substr(8), &format)) {
    return damaged;
  }
  if (format > kDirectoryFormat) return NewerFormatError(path, format, kDirectoryFormat);
  if (lines.size() != 7) return damaged;
  const std::optional<uint64_t> cluster = HexField(lines[2], "cluster_id");
  const std::optional<uint64_t> member = HexField(lines[3], "member_id");
  const std::optional<uint64_t> incarnation = HexField(lines[4], "incarnation_id");
  if (!cluster || !member || !incarnation) return damaged;
  const Identity identity{*cluster, raft::NodeId(*member), *incarnation};
  if (EncodeIdentity(identity) != text) return damaged;  // the checksum too
  return identity;
}

absl::StatusOr<FileDescriptor> Lock(const HeldDirectory& directory) {
  const std::string lock_path = LockPath(directory.path());
  FileDescriptor file(open(lock_path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!file.valid()) return ErrnoStatus(errno, "opening", lock_path);
  if (flock(file.get(), LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return ErrnoStatus(errno, "locking", lock_path);
    char pid[24] = {};
    const ssize_t got = pread(file.get(), pid, sizeof pid - 1, 0);
    return absl::FailedPreconditionError(
        absl::StrCat(directory.name(), " is in use by another cairnd (pid ", got > 0 ? pid : "unknown",
                     "): stop that one first, or give this one another --data-dir"));
  }
  const std::string pid = absl::StrCat(getpid());
  if (ftruncate(file.get(), 0) != 0) return ErrnoStatus(errno, "writing", lock_path);
  if (absl::Status status = WriteAll(file.get(), pid, lock_path); !status.ok()) return status;
  return file;
}

bool IsStateDirectory(const std::string& name) { return name.starts_with("state."); }

absl::Status RemoveAll(const fs::path& path) {
  std::error_code error;
  fs::remove_all(path, error);
  return error ? ErrnoStatus(error.value(), "removing", path.string()) : absl::OkStatus();
}

// What the first start makes, all but LOCK and INITIALISING.
absl::StatusOr<std::vector<fs::path>> Parts(const std::string& path) {
  std::vector<fs::path> parts;
  std::error_code error;
  for (const auto& entry : fs::directory_iterator(path, error)) {
    const std::string name = entry.path().filename().string();
    if (name == "raft" || name == "identity" || name == "identity.tmp" || IsStateDirectory(name)) {
      parts.push_back(entry.path());
    }
  }
  if (error) return ErrnoStatus(error.value(), "listing", path);
  return parts;
}

// To a member it would be an empty directory, in which it might found a new cluster.
absl::Status CheckRestored(const HeldDirectory& directory) {
  const std::string& name = directory.name();
  std::error_code error;
  // Beside it where there was no directory yet.
  const std::string beside = absl::StrCat(absl::StripSuffix(name, "/"), ".", kRestoringDirectory);
  const bool begun = fs::exists(beside, error) && !fs::exists(IdentityPath(directory.path()), error);
  if (!begun && !IsRestoreIncomplete(directory.path())) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("a restore into ", name, " is under way or was cut short: run it again, or remove ",
                   begun ? beside : RestoringPath(name)));
}

}  // namespace

bool HoldsEtcdData(const std::string& path) {
  std::error_code error;
  if (fs::exists(IdentityPath(path), error)) return false;
  return fs::exists(path + "/member/wal", error) || fs::exists(path + "/member/snap", error);
}

bool IsRestoreIncomplete(const std::string& path) {
  std::error_code error;
  return fs::exists(RestoringPath(path), error) && !fs::exists(IdentityPath(path), error);
}

absl::Status MissingPart(const std::string& path) {
  return absl::FailedPreconditionError(absl::StrCat(
      WithRealPaths(path),
      " is missing although this member has run before: a part of the data directory was removed "
      "or its disk is not mounted; put it back, or remove the member from the cluster and add a "
      "new one with an empty directory"));
}

absl::StatusOr<std::optional<Identity>> PeekIdentity(const std::string& path) {
  const HeldDirectory directory(path);
  if (absl::Status status = CheckRestored(directory); !status.ok()) return status;
  std::error_code error;
  if (fs::exists(MarkerPath(directory.path()), error)) return std::nullopt;  // will be made anew
  const absl::StatusOr<std::string> text = ReadFile(IdentityPath(directory.path()));
  if (absl::IsNotFound(text.status())) return std::nullopt;
  if (!text.ok()) return text.status();
  absl::StatusOr<Identity> identity = DecodeIdentity(*text, IdentityPath(path));
  if (!identity.ok()) return identity.status();
  return *identity;
}

absl::StatusOr<HeldDirectory> HoldDataDir(const std::string& path) {
  std::error_code error;
  if (!fs::exists(path, error)) {
    if (absl::Status status = CheckRestored(HeldDirectory(path)); !status.ok()) return status;
    fs::path made = fs::absolute(path);
    if (!made.has_filename()) made = made.parent_path();  // a slash at its end
    fs::create_directories(made, error);
    if (error) return ErrnoStatus(error.value(), "making", made.string());
    if (absl::Status status = SyncDirectory(made.parent_path().string()); !status.ok()) return status;
  }
  HeldDirectory directory(path);
  if (!directory.valid()) return ErrnoStatus(errno, "opening", path);
  return directory;
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::Open(const std::string& path, const Identity& expected) {
  absl::StatusOr<HeldDirectory> directory = HoldDataDir(path);
  if (!directory.ok()) return directory.status();
  return Open(*std::move(directory), expected);
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::Open(HeldDirectory directory, const Identity& expected) {
  if (absl::Status status = CheckRestored(directory); !status.ok()) return status;
  if (HoldsEtcdData(directory.path())) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory.name(),
                     " holds the data of an etcd member: use an empty --data-dir, and restore a snapshot "
                     "of etcd into it with cairn snapshot restore"));
  }
  // A volume that is another's, and may be written to, stays as it is: a container's, say.
  if (chmod(directory.path().c_str(), 0700) != 0 && errno != EPERM) {
    return ErrnoStatus(errno, "setting the mode of", directory.name());
  }
  absl::StatusOr<FileDescriptor> lock = Lock(directory);
  if (!lock.ok()) return lock.status();
  std::unique_ptr<DataDir> opened(new DataDir(std::move(directory), *std::move(lock)));
  if (absl::Status status = opened->LoadIdentity(expected); !status.ok()) return status;
  const std::string log = opened->path() + "/raft";
  if (opened->is_new_ && mkdir(log.c_str(), 0700) != 0) return ErrnoStatus(errno, "making", log);
  opened->log_ = opened->held_.Child("raft");
  if (!opened->log_.valid() && errno != ENOENT && errno != ENOTDIR) return ErrnoStatus(errno, "opening", log);
  return opened;
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::OpenUsed(const std::string& path) {
  HeldDirectory directory(path);
  const int error = directory.valid() ? 0 : errno;
  const absl::StatusOr<std::optional<Identity>> identity = PeekIdentity(directory.path());
  if (!identity.ok()) return identity.status();
  if (!identity->has_value()) {
    return absl::NotFoundError(
        absl::StrCat(directory.name(), " holds no member's data, or its first start was cut short"));
  }
  if (error != 0) return ErrnoStatus(error, "opening", path);
  return Open(std::move(directory), **identity);
}

absl::Status DataDir::LoadIdentity(const Identity& expected) {
  std::error_code error;
  const bool half_made = fs::exists(MarkerPath(path()), error);
  absl::StatusOr<std::string> text = ReadFile(IdentityPath(path()));
  if (half_made || absl::IsNotFound(text.status())) {
    absl::StatusOr<std::vector<fs::path>> parts = Parts(path());
    if (!parts.ok()) return parts.status();
    if (!half_made && !parts->empty()) return MissingPart(IdentityPath(path()));
    return BeginFirstStart(expected);
  }
  if (!text.ok()) return text.status();
  absl::StatusOr<Identity> identity = DecodeIdentity(*text, IdentityPath(path()));
  if (!identity.ok()) return identity.status();
  identity_ = *identity;
  return Compare(expected);
}

absl::Status DataDir::BeginFirstStart(const Identity& identity) {
  is_new_ = true;
  identity_ = identity;
  if (absl::Status status = WriteFileDurably(MarkerPath(path()), ""); !status.ok()) return status;
  // Nothing was promised to anybody before the marker goes: what an earlier try left may go.
  absl::StatusOr<std::vector<fs::path>> parts = Parts(path());
  if (!parts.ok()) return parts.status();
  // The journal of an earlier member would take the new events for known ones.
  parts->emplace_back(path() + "/events");
  for (const fs::path& part : *parts) {
    if (absl::Status status = RemoveAll(part); !status.ok()) return status;
  }
  return WriteFileDurably(IdentityPath(path()), EncodeIdentity(identity));
}

absl::Status DataDir::Compare(const Identity& expected) const {
  const char* next =
      "check --data-dir, --name, --initial-cluster and --initial-cluster-token, or use an empty directory";
  if (identity_.cluster_id != expected.cluster_id) {
    return absl::FailedPreconditionError(
        absl::StrCat(held_.name(), " holds data of cluster ", FormatId(identity_.cluster_id),
                     ", this member is of cluster ", FormatId(expected.cluster_id), ": ", next));
  }
  if (identity_.member_id != expected.member_id) {
    return absl::FailedPreconditionError(
        absl::StrCat(held_.name(), " holds data of member ", FormatId(identity_.member_id.value()),
                     ", this is member ", FormatId(expected.member_id.value()), ": ", next));
  }
  return absl::OkStatus();
}

std::string DataDir::FindLostIdentity() const {
  const std::string file = IdentityPath(path());
  const FileContent content = ReadWholeFile(file);
  // Another error may pass, such as a lack of descriptors.
  const bool is_lost = content.error == 0 ? content.bytes != EncodeIdentity(identity_) : IsFileGone(file);
  return is_lost ? file : "";
}

absl::Status DataDir::MarkOutdated(const std::string& why) const {
  return WriteFileDurably(OutdatedPath(path()), why);
}

absl::Status DataDir::CheckOutdated() const {
  const absl::StatusOr<std::string> why = ReadFile(OutdatedPath(path()));
  if (absl::IsNotFound(why.status())) return absl::OkStatus();
  if (!why.ok()) return why.status();
  return absl::FailedPreconditionError(
      absl::StrCat(held_.name(), " is not to be used any more (a new member needs an empty one): ", *why));
}

absl::Status DataDir::FinishFirstStart() {
  if (absl::Status status = SyncDirectory(path()); !status.ok()) return status;
  if (unlink(MarkerPath(path()).c_str()) != 0) return ErrnoStatus(errno, "removing", MarkerPath(path()));
  is_new_ = false;
  return SyncDirectory(path());
}

absl::Status DataDir::BeginAnew() const { return WriteFileDurably(MarkerPath(path()), ""); }

absl::Status DataDir::RemoveOtherStates(const std::string& current) const {
  absl::StatusOr<std::vector<fs::path>> parts = Parts(path());
  if (!parts.ok()) return parts.status();
  for (const fs::path& part : *parts) {
    const std::string name = part.filename().string();
    if (!IsStateDirectory(name) || name == current) continue;
    if (absl::Status status = RemoveAll(part); !status.ok()) return status;
  }
  return RemoveAll(RestoringPath(path()));
}

}  // namespace cairn::storage
