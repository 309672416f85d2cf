#include "storage/tables/v2keys/v2_record.h"

namespace cairn::storage {
namespace {

constexpr char kDirectory = 'd';
constexpr char kTtl = 't';
constexpr char kChange = 'a';

std::string KeyOf(char kind, std::string_view path) {
  std::string key = {kV2Table, kind};
  return key.append(path);
}

}  // namespace

std::string V2DirectoryKey(std::string_view path) { return KeyOf(kDirectory, path); }
std::string V2TtlKey(std::string_view path) { return KeyOf(kTtl, path); }
std::string V2ChangeKey() { return KeyOf(kChange, ""); }

std::optional<V2Record> ParseV2Key(std::string_view key, std::string_view* path) {
  if (key.size() < 2 || key[0] != kV2Table) return std::nullopt;
  *path = key.substr(2);
  switch (key[1]) {
    case kDirectory:
      return V2Record::kDirectory;
    case kTtl:
      return V2Record::kTtl;
    case kChange:
      return V2Record::kChange;
    default:
      return std::nullopt;
  }
}

bool IsV2Path(std::string_view path) {
  if (path == "/") return true;
  if (!path.starts_with('/') || path.size() > kMostV2PathBytes) return false;
  for (size_t parts = 1; !path.empty(); ++parts) {
    if (parts > kMostV2Parts) return false;
    path.remove_prefix(1);
    const std::string_view part = path.substr(0, path.find('/'));
    if (part.empty() || part == "." || part == "..") return false;
    path.remove_prefix(part.size());
  }
  return true;
}

std::string BelowV2Path(std::string_view path) {
  std::string below(path);
  if (!below.ends_with('/')) below += '/';
  return below;
}

std::string_view ParentOfV2Path(std::string_view path) {
  const size_t slash = path.rfind('/');
  return slash == 0 || slash == std::string_view::npos ? std::string_view("/") : path.substr(0, slash);
}

}  // namespace cairn::storage
