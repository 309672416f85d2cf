#include "storage/disk/lost_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <vector>

#include "common/file.h"

namespace cairn::storage {

bool IsFileGone(const std::string& path) { return access(path.c_str(), F_OK) != 0 && errno == ENOENT; }

std::optional<FileSighting> SightFile(const std::string& path) {
  struct stat info{};
  if (stat(path.c_str(), &info) != 0) return std::nullopt;
  return FileSighting{info.st_ino, static_cast<uint64_t>(info.st_size)};
}

bool IsFileLostSince(const std::string& path, const FileSighting& before) {
  const std::optional<FileSighting> now = SightFile(path);
  return now.has_value() ? now->inode != before.inode || now->bytes < before.bytes : IsFileGone(path);
}

std::string LostFiles::Find() {
  const std::lock_guard lock(mutex_);
  // Look twice, because the database may just have removed the file itself.
  const std::string suspect = FindSuspect();
  return !suspect.empty() && suspect == FindSuspect() ? suspect : "";
}

std::string LostFiles::FindSuspect() {
  std::string path = db_.GetName() + "/CURRENT";
  if (IsFileGone(path)) return path;
  if (const std::string name = ReadWholeFile(path).bytes; name.ends_with('\n')) {
    path = db_.GetName() + "/" + name.substr(0, name.size() - 1);
    const std::optional<FileSighting> now = SightFile(path);
    if (path == manifest_ ? IsFileLostSince(path, seen_) : IsFileGone(path)) return path;
    if (now.has_value()) {
      manifest_ = path;
      seen_ = *now;
    }
  }
  std::vector<rocksdb::LiveFileMetaData> tables;
  db_.GetLiveFilesMetaData(&tables);
  for (const rocksdb::LiveFileMetaData& table : tables) {
    path = table.directory + "/" + table.relative_filename;
    if (IsFileGone(path)) return path;
  }
  return "";
}

}  // namespace cairn::storage
