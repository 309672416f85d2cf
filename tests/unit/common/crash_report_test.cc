#include "common/crash_report.h"

#include <array>
#include <csignal>
#include <cstring>
#include <future>
#include <stdexcept>
#include <string_view>
#include <thread>

#include "common/check.h"
#include "common/worker_pool.h"
#include "gtest/gtest.h"

namespace cairn {
namespace {

class CrashReportDeathTest : public testing::Test {
 protected:
  CrashReportDeathTest() { GTEST_FLAG_SET(death_test_style, "threadsafe"); }

  static void Crash(void (*fault)()) noexcept {
    ReportCrashes("program");
    fault();
  }
};

void FailACheck() { CAIRN_CHECK(std::string_view("text").empty()) << "the reason"; }
void ReadBeyondAText() { (void)std::string_view("text")[9]; }
void ThrowAnError() { throw std::runtime_error("the reason"); }
[[maybe_unused]] void CallNowhere() {
  void (*volatile nowhere)() = nullptr;
  nowhere();  // NOLINT(clang-analyzer-core.CallAndMessage)
}
void SmashTheStack() {
  std::array<char, 16> buffer{};
  volatile size_t size = 200;
  std::memset(buffer.data(), 'x', size);
}
int Recurse(int depth) { return depth < 0 ? 0 : Recurse(depth + 1) + 1; }

void OverflowAWorkersStack() {
  WorkerPool pool(1);
  std::promise<int> never;
  pool.Post([&never] { never.set_value(Recurse(0)); });
  never.get_future().wait();
}

TEST_F(CrashReportDeathTest, AFailedCheckGivesItsReasonTheVersionAndTheStack) {
  EXPECT_EXIT(Crash(FailACheck), testing::KilledBySignal(SIGABRT),
              "the reason\nprogram 0\\.[^ ]+ crashed with SIGABRT.* program\\+0x[0-9a-f]+ [^\n]*FailACheck");
}

TEST_F(CrashReportDeathTest, TheStandardLibraryChecksBounds) {
  EXPECT_EXIT(Crash(ReadBeyondAText), testing::KilledBySignal(SIGABRT), "Assertion.*ReadBeyondAText");
}

TEST_F(CrashReportDeathTest, AnUncaughtExceptionShowsWhereItWasThrown) {
  // clang unwinds the stack up to a noexcept function, such as Crash. A thread has none, like the programs.
  EXPECT_EXIT(Crash([] { std::thread(ThrowAnError).join(); }), testing::KilledBySignal(SIGABRT),
              "the reason.*SIGABRT.*ThrowAnError");
}

TEST_F(CrashReportDeathTest, ASmashedStackShowsTheFramesAboveTheDamage) {
  EXPECT_EXIT(Crash(SmashTheStack), testing::KilledBySignal(SIGABRT), "SIGABRT.*SmashTheStack");
}

#ifdef __x86_64__
TEST_F(CrashReportDeathTest, ACallOfANullPointerShowsTheCaller) {
  EXPECT_EXIT(Crash(CallNowhere), testing::KilledBySignal(SIGSEGV), "no code at 0x0.*#0 [^\n]*CallNowhere");
}
#endif

TEST_F(CrashReportDeathTest, AWorkersStackOverflowIsReported) {
  EXPECT_EXIT(Crash(OverflowAWorkersStack), testing::KilledBySignal(SIGSEGV), "SIGSEGV.*#0 [^\n]*Recurse");
}

}  // namespace
}  // namespace cairn
