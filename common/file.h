// Reads files, and replaces them so that a crash leaves the old or the new content.
//
// A function that returns false leaves the reason in errno, because each caller words its own errors.
//
// Thread safety: none for the classes. All calls may block.
#ifndef CAIRN_COMMON_FILE_H_
#define CAIRN_COMMON_FILE_H_

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace cairn {

// Closes its descriptor, and leaves errno unchanged when it does.
class FileDescriptor {
 public:
  explicit FileDescriptor(int fd = -1) : fd_(fd) {}
  FileDescriptor(FileDescriptor&& other) noexcept : fd_(other.Release()) {}
  FileDescriptor& operator=(FileDescriptor&& other) noexcept;
  ~FileDescriptor();

  int get() const { return fd_; }
  bool valid() const { return fd_ >= 0; }
  int Release() { return std::exchange(fd_, -1); }

 private:
  int fd_;
};

struct FileContent {
  std::string bytes;
  int error = 0;  // an errno value; if it is not 0, `bytes` is empty
  bool opened = false;
};

// Also reads pipes and the files in /proc, which report no size.
FileContent ReadWholeFile(const std::string& path);

// After a failure, a part of the bytes may have been written.
bool WriteAll(int fd, std::string_view bytes);

// Makes the creation, renaming or removal of `path` durable.
bool SyncDirectoryOf(const std::string& path);

// A temporary file that takes the place of `path` in one step. If `path` is a symbolic link, the link is
// replaced. The destructor removes a temporary file that was not renamed.
class StagedFile {
 public:
  enum class Step : uint8_t { kCreate, kWrite, kSync, kClose, kRename, kOpenDirectory, kSyncDirectory };

  explicit StagedFile(std::string path) : path_(std::move(path)) {}
  StagedFile(StagedFile&& other) noexcept;
  ~StagedFile();

  // `name` must be in the directory of `path`. `flags` has the access mode, and O_TRUNC or O_EXCL.
  bool Create(std::string name, int flags, mode_t mode = 0600);
  // Picks a name that no other writer of `path` has.
  bool CreateUnique(mode_t mode = 0600);
  bool Write(std::string_view bytes);
  bool Sync();
  // Call Sync first.
  bool Close();
  // Syncs and closes the file unless the caller has done so, renames it, and syncs the directory.
  // A failed Sync is not repeated, so the caller decides whether to commit after one.
  bool Commit();
  // As Commit, but accepts a directory that is unreadable, or whose file system cannot sync directories.
  bool CommitInAnyDirectory();

  int fd() const { return file_.get(); }
  const std::string& path() const { return path_; }
  const std::string& name() const { return name_; }
  // The step that was tried last.
  Step step() const { return step_; }
  // True if `path` has the new content. Commit can still have failed to make that durable.
  bool renamed() const { return step_ > Step::kRename; }

 private:
  std::string path_;
  std::string name_;
  FileDescriptor file_;
  Step step_ = Step::kCreate;
  bool created_ = false;
};

}  // namespace cairn

#endif  // CAIRN_COMMON_FILE_H_
