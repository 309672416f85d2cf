// The console's files, which the build compiles into the program.
//
// Thread safety: constant data.
#ifndef CAIRN_SERVER_API_CONSOLE_CONSOLE_FILES_H_
#define CAIRN_SERVER_API_CONSOLE_CONSOLE_FILES_H_

#include <span>
#include <string_view>

namespace cairn::server {

struct ConsoleFile {
  std::string_view name;
  std::string_view content_type;
  std::string_view digest;  // of the content, in hexadecimal digits
  std::string_view gzipped;
};

// Empty in a build with -DCAIRN_CONSOLE=OFF.
std::span<const ConsoleFile> ConsoleFiles();

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSOLE_CONSOLE_FILES_H_
