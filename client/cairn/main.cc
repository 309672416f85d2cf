#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <string_view>

#include "client/cairn/cli.h"
#include "client/terminal/queued_output.h"
#include "common/crash_report.h"
#include "grpc/support/log.h"

namespace {

// https://no-color.org; a terminal that is called dumb knows no escapes.
bool WantsColours() {
  const char* no_color = std::getenv("NO_COLOR");
  const char* terminal = std::getenv("TERM");
  return isatty(STDOUT_FILENO) == 1 && (no_color == nullptr || *no_color == '\0') && terminal != nullptr &&
         std::string_view(terminal) != "dumb";
}

void LogUnlessNoise(gpr_log_func_args* line) {
  // gRPC logs this as an error if its poller's timer fires while the command ends.
  if (std::string_view(line->message).find("Timer list shutdown") != std::string_view::npos) return;
  // gRPC logs every failed TLS handshake, many times for one call. The command's error gives the reason once.
  const std::string_view file = line->file;
  if (file.find("/tsi/") != std::string_view::npos || file.find("/security/") != std::string_view::npos)
    return;
  // Drop the line if the log is stuck, because this thread may carry the agent's heartbeats.
  if (!cairn::client::TakesOutput(STDERR_FILENO)) return;
  (void)std::fprintf(stderr, "grpc: %s:%d: %s\n", line->file, line->line, line->message);
}

}  // namespace

int main(int argc, char** argv) {
  cairn::ReportCrashes("cairn");
  std::ios::sync_with_stdio(false);
  if (std::getenv("GRPC_VERBOSITY") == nullptr) gpr_set_log_function(LogUnlessNoise);
  const bool err_is_terminal = isatty(STDERR_FILENO) == 1;
  return cairn::client::RunCli(argc, argv,
                               {.in = std::cin,
                                .out = std::cout,
                                .err = std::cerr,
                                .interactive = err_is_terminal && isatty(STDIN_FILENO) == 1,
                                .err_is_terminal = err_is_terminal,
                                .colours = WantsColours()});
}
