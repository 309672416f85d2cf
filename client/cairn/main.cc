#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <string_view>

#include "client/cairn/cli.h"

namespace {

// https://no-color.org; a terminal that is called dumb knows no escapes.
bool WantsColours() {
  const char* no_color = std::getenv("NO_COLOR");
  const char* terminal = std::getenv("TERM");
  return isatty(STDOUT_FILENO) == 1 && (no_color == nullptr || *no_color == '\0') && terminal != nullptr &&
         std::string_view(terminal) != "dumb";
}

}  // namespace

int main(int argc, char** argv) {
  std::ios::sync_with_stdio(false);
  const bool err_is_terminal = isatty(STDERR_FILENO) == 1;
  return cairn::client::RunCli(argc, argv,
                               {.in = std::cin,
                                .out = std::cout,
                                .err = std::cerr,
                                .interactive = err_is_terminal && isatty(STDIN_FILENO) == 1,
                                .err_is_terminal = err_is_terminal,
                                .colours = WantsColours()});
}
