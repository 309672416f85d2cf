#include "client/durable_file.h"

#include "common/file.h"

namespace cairn::client {

// The installed header declares these two functions, so they must stay.
bool WriteAll(int fd, std::string_view bytes) { return cairn::WriteAll(fd, bytes); }
bool SyncDirectoryOf(const std::string& path) { return cairn::SyncDirectoryOf(path); }

}  // namespace cairn::client
