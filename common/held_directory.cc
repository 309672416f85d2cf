#include "common/held_directory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <climits>
#include <cstdint>
#include <utility>

#include "absl/strings/cord.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"

namespace cairn {
namespace {

// The kernel follows a link in this folder to the open file itself, and not to its name.
constexpr absl::string_view kDescriptorLinks = "/proc/self/fd/";

enum class Named : uint8_t { kSame, kOther, kNothing, kUnknown };

Named WhatIsNamed(const std::string& path, const FileDescriptor& held) {
  struct stat named{};
  struct stat own{};
  if (stat(path.c_str(), &named) != 0)
    return errno == ENOENT || errno == ENOTDIR || errno == ELOOP ? Named::kNothing : Named::kUnknown;
  if (fstat(held.get(), &own) != 0) return Named::kUnknown;
  return named.st_dev == own.st_dev && named.st_ino == own.st_ino ? Named::kSame : Named::kOther;
}

std::string FromWorkingDirectory(const std::string& name) {
  char working[PATH_MAX];
  if (name.starts_with('/') || getcwd(working, sizeof working) == nullptr) return name;
  return absl::StrCat(working, "/", name);
}

// O_PATH needs no right to read the directory.
FileDescriptor OpenForPaths(const std::string& path) {
  return FileDescriptor(open(path.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC));
}

std::string LocationOfLink(const std::string& link) {
  char target[PATH_MAX];
  const ssize_t size = readlink(link.c_str(), target, sizeof target);
  if (size <= 0 || target[0] != '/') return link;
  return std::string(absl::StripSuffix({target, static_cast<size_t>(size)}, " (deleted)"));
}

}  // namespace

HeldDirectory::HeldDirectory(const std::string& name)
    : HeldDirectory(name, WithRealPaths(name), FromWorkingDirectory(WithRealPaths(name))) {}

HeldDirectory::HeldDirectory(const std::string& reached_by, std::string name, std::string absolute_name)
    : path_(reached_by), name_(std::move(name)), absolute_name_(std::move(absolute_name)) {
  FileDescriptor opened = OpenForPaths(reached_by);
  if (!opened.valid()) return;
  std::string link = absl::StrCat(kDescriptorLinks, opened.get());
  if (WhatIsNamed(link, opened) == Named::kSame) path_ = std::move(link);
  descriptor_ = std::make_shared<const FileDescriptor>(std::move(opened));
}

HeldDirectory HeldDirectory::Child(const std::string& child) const {
  const auto below = [&child](const std::string& parent) {
    return absl::StrCat(absl::StripSuffix(parent, "/"), "/", child);
  };
  return {below(path_), below(name_), below(absolute_name_)};
}

bool HeldDirectory::follows_moves() const {
  return valid() && path_ == absl::StrCat(kDescriptorLinks, descriptor_->get());
}

bool HeldDirectory::IsDisplaced() const {
  if (!valid()) return false;
  // Use the absolute name, because a mount can also hide the working directory.
  Named named = WhatIsNamed(absolute_name_, *descriptor_);
  // A relative name is still right if the working directory has moved along, and nothing has taken its place.
  if (named == Named::kNothing && !name_.starts_with('/')) {
    const std::string first_working(absl::StripSuffix(absolute_name_, name_));
    if (WhatIsNamed(first_working, *descriptor_) == Named::kNothing) named = WhatIsNamed(name_, *descriptor_);
  }
  return named == Named::kOther || named == Named::kNothing;
}

bool HeldDirectory::IsDeleted() const {
  struct stat own{};
  return valid() && fstat(descriptor_->get(), &own) == 0 && own.st_nlink == 0;
}

bool HeldDirectory::IsAt(const std::string& path) const {
  return valid() && WhatIsNamed(path, *descriptor_) == Named::kSame;
}

std::string HeldDirectory::Location() const {
  return follows_moves() ? LocationOfLink(path_) : absolute_name_;
}

bool HeldDirectory::Reopen() const {
  const FileDescriptor opened = OpenForPaths(name_);
  return opened.valid() && dup3(opened.get(), descriptor_->get(), O_CLOEXEC) >= 0;
}

PathAt PathAtOf(const std::string& path) {
  if (!absl::StartsWith(path, kDescriptorLinks)) return {AT_FDCWD, path.c_str()};
  int directory = -1;
  const char* rest =
      std::from_chars(path.data() + kDescriptorLinks.size(), path.data() + path.size(), directory).ptr;
  if (directory < 0 || rest[0] != '/' || rest[1] == '/' || rest[1] == '\0') return {AT_FDCWD, path.c_str()};
  return {directory, rest + 1};
}

std::string WithRealPaths(absl::string_view text) {
  std::string shown;
  for (size_t at = 0; (at = text.find(kDescriptorLinks)) != absl::string_view::npos;) {
    const size_t end =
        std::min(text.find_first_not_of("0123456789", at + kDescriptorLinks.size()), text.size());
    absl::StrAppend(&shown, text.substr(0, at), LocationOfLink(std::string(text.substr(at, end - at))));
    text.remove_prefix(end);
  }
  return absl::StrCat(shown, text);
}

absl::Status WithRealPaths(const absl::Status& status) {
  if (status.ok()) return status;
  absl::Status shown(status.code(), WithRealPaths(status.message()));
  status.ForEachPayload(
      [&shown](absl::string_view type, const absl::Cord& payload) { shown.SetPayload(type, payload); });
  return shown;
}

}  // namespace cairn
