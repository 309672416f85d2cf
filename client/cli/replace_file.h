// Writes a file whole for a command: who reads it meanwhile sees the old text or the new one.
//
// Thread safety: free functions; of several at once of one file the last wins.
#ifndef CAIRN_CLIENT_CLI_REPLACE_FILE_H_
#define CAIRN_CLIENT_CLI_REPLACE_FILE_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"

namespace cairn::client {

enum class FileReaders : uint8_t {
  kAsBefore,
  kOwner,  // The file gets mode 0600, because it holds a secret.
};

// A file that is there keeps its mode, owner and group; a symbolic link stays one, and what it leads to is
// replaced. What is no regular file (a pipe, a terminal) is written to, and so is a file whose owner or group
// this process may not give to a new one: only that may be seen, or left, half written.
// UNAVAILABLE: the file system refuses, and otherwise what was there is there still. If only the sync of the
// directory fails, the file has the new text.
absl::Status ReplaceFile(const std::string& path, const std::string& content,
                         FileReaders readers = FileReaders::kAsBefore);

// The file that `path` leads to, by symbolic links or itself: the one to replace, so that links stay. `path`
// when it leads to nothing.
std::string FileBehind(const std::string& path);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_REPLACE_FILE_H_
