#include "storage/disk/lost_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/strip.h"
#include "common/file.h"
#include "common/held_directory.h"

namespace cairn::storage {
namespace {

// Returns 0 for any other name.
uint64_t NumberOfManifest(absl::string_view name) {
  uint64_t number = 0;
  return absl::ConsumePrefix(&name, "MANIFEST-") && absl::SimpleAtoi(name, &number) ? number : 0;
}

}  // namespace

bool IsFileGone(const std::string& path) { return access(path.c_str(), F_OK) != 0 && errno == ENOENT; }

std::optional<FileSighting> SightFile(const std::string& path) {
  // Do not ask for the file's times. Since Linux 6.13, that makes the next write update the inode.
  constexpr unsigned kWanted = STATX_INO | STATX_SIZE;
  struct statx brief{};
  const PathAt at = PathAtOf(path);
  if (statx(at.directory, at.rest, 0, kWanted, &brief) != 0 && errno == ENOENT) return std::nullopt;
  if ((brief.stx_mask & kWanted) == kWanted) return FileSighting{brief.stx_ino, brief.stx_size};
  // Fall back to stat, because old container runtimes refuse statx.
  struct stat info{};
  if (stat(path.c_str(), &info) != 0) return std::nullopt;
  return FileSighting{info.st_ino, static_cast<uint64_t>(info.st_size)};
}

bool IsFileLostSince(const std::string& path, const FileSighting& before) {
  // Ask only once, because a copy could appear between two questions.
  const std::optional<FileSighting> now = SightFile(path);
  if (!now.has_value()) return errno == ENOENT;
  return now->inode != before.inode || now->bytes < before.bytes;
}

std::string LostFiles::Find() {
  const std::lock_guard lock(mutex_);
  // Look until two answers agree. The database may just have removed the file itself, and the suspect also
  // changes while somebody copies the files back.
  std::string suspect = FindSuspect();
  for (std::string earlier; !suspect.empty() && suspect != earlier;)
    earlier = std::exchange(suspect, FindSuspect());
  return suspect;
}

std::string LostFiles::FindSuspect() {
  if (std::string other = find_other_ ? find_other_() : ""; !other.empty()) return other;
  // Ask the database first. Its list of files only grows, and a new list has a higher number.
  std::vector<std::string> names;
  uint64_t manifest_bytes = 0;
  if (!db_.GetLiveFiles(names, &manifest_bytes, /*flush_memtable=*/false).ok()) return "";
  std::string current_path = db_.GetName() + "/CURRENT";
  const FileContent current = ReadWholeFile(current_path);
  // The read can also fail for lack of descriptors. RocksDB replaces this file atomically, so an incomplete
  // one is another program's work.
  if (current.error == 0 ? !current.bytes.ends_with('\n') : IsFileGone(current_path)) return current_path;
  for (const std::string& name : names) {
    std::string path = db_.GetName() + name;
    if (name.ends_with(".sst") && IsFileGone(path)) return path;
    const uint64_t number = NumberOfManifest(absl::StripPrefix(name, "/"));
    if (number == 0) continue;
    if (current.error == 0 && NumberOfManifest(current.bytes) < number) return current_path;
    if (path != manifest_) {
      const std::optional<FileSighting> first = SightFile(path);
      if (!first.has_value()) return IsFileGone(path) ? path : "";
      manifest_ = path;
      manifest_inode_ = first->inode;
    }
    if (IsFileLostSince(path, {manifest_inode_, manifest_bytes})) return path;
  }
  return "";
}

}  // namespace cairn::storage
