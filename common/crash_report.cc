#include "common/crash_report.h"

#include <execinfo.h>
#include <link.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string_view>

#include "absl/debugging/symbolize.h"
#include "absl/strings/str_cat.h"
#include "common/version.h"

// abseil's own handler is not used. It needs frame pointers, takes SIGTERM for a crash, and prints addresses
// that differ in each run. The code here allocates no memory, because the heap may be what broke.
namespace cairn {
namespace {

constexpr std::array kCrashSignals = {SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT, SIGTRAP, SIGSYS};
constexpr int kMaxCrashFrames = 48;
constexpr size_t kCrashStackBytes = 128 << 10;
// The other threads keep running during a report, so a full pipe must not delay the end for long.
constexpr unsigned kCrashReportSeconds = 2;

const char* crashing_program = "";
std::atomic<pid_t> reporting_thread = 0;
std::atomic<int> reported_signal = 0;

// Writes the parts with one call, so that the log's lines cannot split them.
void PrintCrashLine(std::initializer_list<std::string_view> parts) {
  std::array<char, 768> line{};
  size_t size = 0;
  for (const std::string_view part : parts) size += part.copy(&line[size], line.size() - 1 - size);
  line[size++] = '\n';
  [[maybe_unused]] const ssize_t written = write(STDERR_FILENO, line.data(), size);
}

std::string_view Digits(const absl::AlphaNum& number) { return {number.data(), number.size()}; }

// Prints the file and the offset for addr2line, and the function's name if the file has symbols.
void PrintFrame(int number, char* address) {
  std::string_view file = "?";
  auto offset = reinterpret_cast<uintptr_t>(address);
  dl_find_object object{};
  if (_dl_find_object(address, &object) == 0) {
    file = object.dlfo_link_map->l_name;
    file = file.empty() ? crashing_program : file.substr(file.rfind('/') + 1);
    offset -= object.dlfo_link_map->l_addr;
  }
  std::array<char, 512> name{};
  const bool has_name = absl::Symbolize(address, name.data(), name.size());
  PrintCrashLine({"  #", Digits(number), " ", file, "+0x", Digits(absl::Hex(offset)), has_name ? " " : "",
                  has_name ? name.data() : ""});
}

[[noreturn]] void EndByReportedSignal(int /*cause*/) {
  const int number = reported_signal;
  (void)std::signal(number, SIG_DFL);
  (void)std::raise(number);
  _exit(128 + number);  // The first process of a container cannot kill itself.
}

void OnCrash(int number) {
  if (pid_t first = 0; !reporting_thread.compare_exchange_strong(first, gettid())) {
    if (first == gettid()) EndByReportedSignal(number);  // The report has crashed too.
    for (;;) pause();
  }
  reported_signal = number;
  (void)std::signal(SIGPIPE, SIG_IGN);
  (void)std::signal(SIGALRM, EndByReportedSignal);
  sigset_t alarms;
  sigemptyset(&alarms);
  sigaddset(&alarms, SIGALRM);
  pthread_sigmask(SIG_UNBLOCK, &alarms, nullptr);
  alarm(kCrashReportSeconds);

  PrintCrashLine({crashing_program, " ", server::kVersion, " crashed with SIG", sigabbrev_np(number),
                  ". Please report this bug with the following lines and the end of the log."});
  std::array<void*, kMaxCrashFrames> frames{};
  const int count = backtrace(frames.data(), kMaxCrashFrames);
  // The first two frames are this handler and its way back. The third has the interrupted instruction. All
  // later ones have return addresses, which may already belong to the next function.
  constexpr int kInterrupted = 2;
  for (int i = kInterrupted; i < count; ++i)
    PrintFrame(i - kInterrupted, static_cast<char*>(frames[i]) - (i == kInterrupted ? 0 : 1));
  EndByReportedSignal(number);
}

class CrashStack {
 public:
  // The kernel backs only the pages that a report touches.
  CrashStack() : bytes_(std::make_unique_for_overwrite<std::array<char, kCrashStackBytes>>()) {
    const stack_t stack{.ss_sp = bytes_->data(), .ss_flags = 0, .ss_size = bytes_->size()};
    (void)sigaltstack(&stack, &previous_);
  }
  CrashStack(const CrashStack&) = delete;
  CrashStack& operator=(const CrashStack&) = delete;
  ~CrashStack() { (void)sigaltstack(&previous_, nullptr); }

 private:
  std::unique_ptr<std::array<char, kCrashStackBytes>> bytes_;
  stack_t previous_{};
};

}  // namespace

void ReportCrashes(const char* program) {
  crashing_program = program;
  void* frame = nullptr;
  (void)backtrace(&frame, 1);  // The first call loads the unwinder, which allocates.
  ReportStackOverflows();
  struct sigaction action = {};
  action.sa_handler = OnCrash;
  action.sa_flags = SA_ONSTACK | SA_NODEFER;
  for (const int number : kCrashSignals) {
    // A sanitizer's handler gives a better report.
    struct sigaction present = {};
    if (sigaction(number, nullptr, &present) == 0 && present.sa_handler == SIG_DFL)
      (void)sigaction(number, &action, nullptr);
  }
}

void ReportStackOverflows() { thread_local const CrashStack stack; }

}  // namespace cairn
