#include "storage/disk/lost_files.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <vector>

#include "common/file.h"

namespace cairn::storage {
namespace {

std::vector<std::string> NeededFilesOf(rocksdb::DB& db) {
  std::vector<std::string> paths = {db.GetName() + "/CURRENT"};
  const std::string manifest = ReadWholeFile(paths.front()).bytes;
  if (manifest.ends_with('\n')) paths.push_back(db.GetName() + "/" + manifest.substr(0, manifest.size() - 1));
  std::vector<rocksdb::LiveFileMetaData> tables;
  db.GetLiveFilesMetaData(&tables);
  for (const rocksdb::LiveFileMetaData& table : tables)
    paths.push_back(table.directory + "/" + table.relative_filename);
  return paths;
}

}  // namespace

bool IsFileGone(const std::string& path) { return access(path.c_str(), F_OK) != 0 && errno == ENOENT; }

std::string FindLostFileOf(rocksdb::DB& db) {
  for (const std::string& path : NeededFilesOf(db)) {
    // Ask the database again, because it may just have removed the file itself.
    if (IsFileGone(path) && std::ranges::count(NeededFilesOf(db), path) > 0) return path;
  }
  return "";
}

}  // namespace cairn::storage
