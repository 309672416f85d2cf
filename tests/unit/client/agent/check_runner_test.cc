#include "client/agent/checks/check_runner.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <random>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace cairn::agent {
namespace {

// Killed, it does not end until somebody has written to the FIFO: another process traces it, and does not
// take note of its death. To who waits for it, it is like one that hangs in the kernel. It ends with 42 where
// tracing is forbidden.
constexpr char kUnkillable[] = R"(
import ctypes, os, signal, sys
libc = ctypes.CDLL(None)
libc.ptrace.argtypes = [ctypes.c_long] * 4
libc.prctl(0x59616d61, ctypes.c_ulong(-1))  # PR_SET_PTRACER, PR_SET_PTRACER_ANY
traced = os.getpid()
ready, tell = os.pipe()
if os.fork() == 0:
    os.setsid()
    signal.alarm(100)
    seized = libc.ptrace(0x4206, traced, 0, 0) == 0  # PTRACE_SEIZE
    os.write(tell, b"y" if seized else b"n")
    if seized:
        open(sys.argv[1]).read()
    os._exit(0)
if os.read(ready, 1) == b"n":
    sys.exit(42)
signal.pause()
)";

TEST(CheckRunnerTest, ACommandThatCannotBeKilledHoldsUpNobodyAndIsNotBegunAgain) {
  const std::string fifo =
      (std::filesystem::path(testing::TempDir()) / absl::StrCat("check_runner_test.", getpid())).string();
  ASSERT_EQ(mkfifo(fifo.c_str(), 0600), 0);
  CheckConfig check;
  check.kind = CheckConfig::Kind::kCommand;
  check.command = {"python3", "-c", kUnkillable, fifo};
  check.interval = check.timeout = absl::Milliseconds(500);
  check.failing_after = 1;
  boost::asio::io_context io;
  std::mt19937_64 random(1);
  const CheckRunner runner(io, check, random, [] {});
  const auto says = [&runner](const char* what) { return absl::StrContains(runner.text(), what); };
  while (!says("hangs") && !says("42")) io.run_one();
  const int release = open(fifo.c_str(), O_WRONLY | O_NONBLOCK);
  if (release >= 0) close(release);
  std::filesystem::remove(fifo);
  if (says("42")) GTEST_SKIP() << "no process may be traced here";
  EXPECT_EQ(runner.state(), v1::INSTANCE_STATE_CRITICAL);
}

}  // namespace
}  // namespace cairn::agent
