// A directory that a process has opened. Its path() leads into that directory through a descriptor, also
// after somebody has moved it, replaced it or mounted a volume over it.
//
// Thread safety: all methods from any thread.
// Lifetime:      copies share the descriptor. A path that begins with path() must not outlive the last copy,
//                because the descriptor's number then goes to another file.
#ifndef CAIRN_COMMON_HELD_DIRECTORY_H_
#define CAIRN_COMMON_HELD_DIRECTORY_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "common/file.h"

namespace cairn {

class HeldDirectory {
 public:
  HeldDirectory() = default;
  // After a failure, valid() is false, errno has the reason, and path() is `name`.
  explicit HeldDirectory(const std::string& name);
  // Opens a directory within this one, and fails in the same way.
  HeldDirectory Child(const std::string& child) const;

  bool valid() const { return descriptor_ != nullptr; }
  // For file operations. Messages need name(), or WithRealPaths().
  const std::string& path() const { return path_; }
  // The path by which the directory was opened.
  const std::string& name() const { return name_; }
  // False on a system without /proc. path() is then an ordinary path.
  bool follows_moves() const;

  // True if name() now leads to another directory or to none. False if that cannot be told.
  bool IsDisplaced() const;
  bool IsDeleted() const;
  bool IsAt(const std::string& path) const;
  // The absolute path that the directory has now. A mount may hide it there.
  std::string Location() const;

  // Makes all copies hold the directory that name() leads to now. False leaves the reason in errno.
  bool Reopen() const;

 private:
  HeldDirectory(const std::string& reached_by, std::string name, std::string absolute_name);

  std::shared_ptr<const FileDescriptor> descriptor_;
  std::string path_;
  std::string name_;
  std::string absolute_name_;
};

// The arguments of statx(2) and its relatives for a path. They save the walk through /proc on a hot path.
struct PathAt {
  int directory;
  const char* rest;  // points into the path
};
PathAt PathAtOf(const std::string& path);

// Replaces the path() of each directory that is still held by its Location().
std::string WithRealPaths(absl::string_view text);
absl::Status WithRealPaths(const absl::Status& status);

}  // namespace cairn

#endif  // CAIRN_COMMON_HELD_DIRECTORY_H_
