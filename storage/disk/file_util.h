// Files written so that a crash leaves all of one or nothing, and errors that name the file and the cause.
//
// Thread safety: pure functions on the file system.
#ifndef CAIRN_STORAGE_DISK_FILE_UTIL_H_
#define CAIRN_STORAGE_DISK_FILE_UTIL_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/file.h"

namespace cairn::storage {

// RESOURCE_EXHAUSTED with a payload, which tells a full disk of this host from a member's refusal.
absl::Status DiskFullError(const std::string& message);
bool IsDiskFull(const absl::Status& status);

// From errno: NOT_FOUND, ALREADY_EXISTS, PERMISSION_DENIED, RESOURCE_EXHAUSTED for a full disk, else
// INTERNAL.
absl::Status ErrnoStatus(int error, std::string_view doing, std::string_view path);

// The error of the step that has just failed.
absl::Status ErrnoStatus(const StagedFile& file);

// Large files are given to the disk in such parts while they are written: all at once, at their end, would
// hold up whoever syncs then.
inline constexpr uint64_t kWritebackBytes = 1 << 20;

absl::Status WriteAll(int fd, std::string_view bytes, std::string_view path);
absl::StatusOr<std::string> ReadFile(const std::string& path);

// Makes what was created, renamed or removed in a directory durable.
absl::Status SyncDirectory(const std::string& path);

// Replaces the file by one with these bytes, durably: temporary file, sync, rename, sync of the directory.
absl::Status WriteFileDurably(const std::string& path, std::string_view bytes);

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_DISK_FILE_UTIL_H_
