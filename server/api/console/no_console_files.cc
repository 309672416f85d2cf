// Replaces the generated list of files in a build with -DCAIRN_CONSOLE=OFF.
#include "server/api/console/console_files.h"

namespace cairn::server {

std::span<const ConsoleFile> ConsoleFiles() { return {}; }

}  // namespace cairn::server
