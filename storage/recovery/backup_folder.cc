#include "storage/recovery/backup_folder.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <optional>
#include <random>
#include <tuple>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "common/format_id.h"
#include "storage/disk/file_util.h"

namespace cairn::storage {
namespace {

constexpr char kBackupIdFile[] = "/backup.id";
constexpr char kBackupLockFile[] = "/backup.lock";
constexpr char kChainPrefix[] = "chain-";

std::string TimeInName(absl::Time time) {
  return absl::FormatTime("%Y%m%dT%H%M%E3SZ", time, absl::UTCTimeZone());
}

std::string ChainName(uint64_t number) {
  return absl::StrCat(kChainPrefix, absl::Dec(number, absl::kZeroPad6));
}

// Reads "TIME-NUMBER.base" and "TIME-NUMBER-NUMBER.log". A name counts only if formatting gives it back.
struct ChainFileName {
  explicit ChainFileName(const std::string& name) {
    const std::vector<std::string> parts = absl::StrSplit(name.substr(0, name.rfind('.')), '-');
    // ParseTime would read all digits of the date as the year.
    std::string text = parts[0];
    if (parts.size() < 2 || text.size() < 4) return;
    text.insert(4, " ");
    if (!absl::ParseTime("%Y %m%dT%H%M%E*SZ", text, &time, nullptr) || !absl::SimpleAtoi(parts[1], &first) ||
        !absl::SimpleAtoi(parts.back(), &last)) {
      return;
    }
    is_base = BasePath("", time, first) == "/" + name;
    is_segment = first <= last && SegmentPath("", time, first, last) == "/" + name;
  }

  absl::Time time;
  uint64_t first = 0;
  uint64_t last = 0;
  bool is_base = false;
  bool is_segment = false;
};

void AddToChain(const std::string& name, Chain* chain) {
  const std::string path = absl::StrCat(chain->path, "/", name);
  const std::string incoming = IncomingBasePath(chain->path);
  const ChainFileName parsed(std::string(absl::StripSuffix(name, ".tmp")));
  if (name.ends_with(".tmp")) {
    if (parsed.is_segment) chain->unfinished.push_back(path);
  } else if (parsed.is_base) {
    chain->bases.push_back({path, parsed.time, parsed.first});
  } else if (parsed.is_segment) {
    chain->segments.push_back({path, parsed.time, parsed.first, parsed.last});
  } else if (path == ReplacedMarkPath(chain->path)) {
    chain->is_replaced = true;
  } else if (path == incoming || path == incoming + ".part") {
    chain->unfinished.push_back(path);
  }
}

absl::StatusOr<std::vector<std::string>> NamesInFolder(const std::string& path) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator next(path, error), end; !error && next != end;
       next.increment(error))
    names.push_back(next->path().filename().string());
  if (error) return ErrnoStatus(error.value(), "listing", path);
  return names;
}

// Returns the numbers in ascending order.
absl::StatusOr<std::vector<uint64_t>> ChainNumbers(const std::string& folder) {
  const absl::StatusOr<std::vector<std::string>> names = NamesInFolder(folder);
  if (!names.ok()) return names.status();
  std::vector<uint64_t> numbers;
  for (const std::string& name : *names) {
    uint64_t number = 0;
    if (absl::SimpleAtoi(absl::StripPrefix(name, kChainPrefix), &number) && ChainName(number) == name)
      numbers.push_back(number);
  }
  std::ranges::sort(numbers);
  return numbers;
}

absl::StatusOr<FileDescriptor> LockBackupFolder(const std::string& folder) {
  const std::string path = folder + kBackupLockFile;
  FileDescriptor lock(open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
  if (!lock.valid()) return ErrnoStatus(errno, "opening", path);
  if (flock(lock.get(), LOCK_EX | LOCK_NB) == 0) return lock;
  if (errno != EWOULDBLOCK) return ErrnoStatus(errno, "locking", path);
  return absl::FailedPreconditionError(absl::StrCat("another cairn backup run is writing to ",
                                                    WithRealPaths(folder), ": stop that process first"));
}

absl::StatusOr<uint64_t> ReadOrChooseBackupId(const std::string& folder) {
  if (absl::StatusOr<uint64_t> id = ReadBackupId(folder); !absl::IsNotFound(id.status())) return id;
  std::random_device random;
  const uint64_t id = std::uniform_int_distribution<uint64_t>(1)(random);
  if (absl::Status status = WriteFileDurably(BackupIdPath(folder), FormatId(id) + "\n"); !status.ok())
    return status;
  return id;
}

}  // namespace

absl::StatusOr<uint64_t> ReadBackupId(const std::string& folder) {
  const std::string path = BackupIdPath(folder);
  const absl::StatusOr<std::string> text = ReadFile(path);
  if (!text.ok()) return text.status();
  if (uint64_t id = 0; absl::SimpleHexAtoi(*text, &id) && id != 0) return id;
  return absl::DataLossError(
      absl::StrCat(WithRealPaths(path), " holds no id: remove the file, and the backup gets a new id"));
}

std::string BackupIdPath(const std::string& folder) { return folder + kBackupIdFile; }

bool Chain::Continues(uint64_t index) const {
  bool has_begun = false;
  for (const SegmentFile& segment : segments) {
    if (segment.after > index || segment.last < index) continue;
    has_begun = true;
    index = segment.last;
  }
  return has_begun && index == segments.back().last;
}

absl::StatusOr<Chain> ListChain(const std::string& path) {
  const absl::StatusOr<std::vector<std::string>> names = NamesInFolder(path);
  if (!names.ok()) return names.status();
  Chain chain;
  chain.path = path;
  for (const std::string& name : *names) AddToChain(name, &chain);
  std::ranges::sort(chain.bases, {}, [](const BaseFile& base) { return std::tuple(base.index, base.time); });
  std::ranges::sort(chain.segments, {}, [](const SegmentFile& segment) {
    return std::tuple(segment.last, segment.time, segment.after);
  });
  return chain;
}

absl::StatusOr<std::vector<Chain>> ListChains(const std::string& folder) {
  const absl::StatusOr<std::vector<uint64_t>> numbers = ChainNumbers(folder);
  if (!numbers.ok()) return numbers.status();
  std::vector<Chain> chains;
  for (const uint64_t number : *numbers) {
    absl::StatusOr<Chain> chain = ListChain(absl::StrCat(folder, "/", ChainName(number)));
    if (absl::IsNotFound(chain.status())) continue;  // The running backup has just removed the chain.
    if (!chain.ok()) return chain.status();
    chain->number = number;
    chains.push_back(*std::move(chain));
  }
  return chains;
}

std::string BasePath(const std::string& chain, absl::Time time, uint64_t index) {
  return absl::StrCat(chain, "/", TimeInName(time), "-", index, ".base");
}

std::string SegmentPath(const std::string& chain, absl::Time time, uint64_t after, uint64_t last) {
  return absl::StrCat(chain, "/", TimeInName(time), "-", after, "-", last, ".log");
}

std::string ReplacedMarkPath(const std::string& chain) { return chain + "/replaced"; }

std::string IncomingBasePath(const std::string& chain) { return chain + "/incoming.base"; }

std::string FormatMoment(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", time, absl::UTCTimeZone());
}

absl::StatusOr<BackupFolder> BackupFolder::Open(const std::string& path, bool create) {
  std::error_code error;
  if (create && std::filesystem::create_directories(path, error)) {
    // The files hold all of the cluster's secrets.
    if (chmod(path.c_str(), 0700) != 0) return ErrnoStatus(errno, "setting the mode of", path);
    if (absl::Status status = SyncDirectory(path + "/.."); !status.ok()) return status;
  }
  if (error) return ErrnoStatus(error.value(), "making", path);
  HeldDirectory held(std::filesystem::canonical(path, error));
  if (!held.valid()) return ErrnoStatus(error ? error.value() : errno, "looking for", path);
  const std::string folder = held.path();
  if (!create && access((folder + kBackupIdFile).c_str(), F_OK) != 0)
    return ErrnoStatus(errno, "looking for", folder + kBackupIdFile);
  absl::StatusOr<FileDescriptor> lock = LockBackupFolder(folder);
  if (!lock.ok()) return lock.status();
  const absl::StatusOr<std::vector<Chain>> chains = ListChains(folder);
  if (!chains.ok()) return chains.status();
  for (const Chain& chain : *chains) {
    for (const std::string& file : chain.unfinished) unlink(file.c_str());
  }
  const absl::StatusOr<uint64_t> id = ReadOrChooseBackupId(folder);
  if (!id.ok()) return id.status();
  return BackupFolder(std::move(held), *id, *std::move(lock));
}

bool BackupFolder::IsStillHeld() const {
  struct stat held{};
  struct stat named{};
  // Another error may pass, for example when a network file system returns.
  if (stat((name() + kBackupLockFile).c_str(), &named) != 0) return errno != ENOENT;
  return fstat(lock_.get(), &held) == 0 && held.st_dev == named.st_dev && held.st_ino == named.st_ino;
}

absl::StatusOr<std::string> BackupFolder::AddChain() const {
  const absl::StatusOr<std::vector<uint64_t>> numbers = ChainNumbers(path());
  if (!numbers.ok()) return numbers.status();
  std::string chain = absl::StrCat(path(), "/", ChainName(numbers->empty() ? 1 : numbers->back() + 1));
  if (mkdir(chain.c_str(), 0700) != 0) return ErrnoStatus(errno, "making", chain);
  if (absl::Status status = SyncDirectory(path()); !status.ok()) {
    rmdir(chain.c_str());
    return status;
  }
  return chain;
}

}  // namespace cairn::storage
