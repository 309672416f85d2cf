#include "common/crash_report.h"

#include <link.h>
#include <pthread.h>
#include <ucontext.h>
#include <unistd.h>
#include <unwind.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <memory>
#include <span>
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
void PrintFrame(int number, uintptr_t offset) {
  void* const address = std::bit_cast<void*>(offset);
  std::string_view file = "?";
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

// Prints each frame at once, because the unwinder crashes at a smashed one. `count` is negative for the
// handler's frames.
_Unwind_Reason_Code PrintNextFrame(_Unwind_Context* frame, void* count) {
  int& number = *static_cast<int*>(count);
  int is_interrupted = 0;
  const uintptr_t address = _Unwind_GetIPInfo(frame, &is_interrupted);
  // A return address may already belong to the next function.
  if (number >= 0 && address != 0) PrintFrame(number, is_interrupted != 0 ? address : address - 1);
  return ++number < kMaxCrashFrames ? _URC_NO_REASON : _URC_END_OF_STACK;
}

// The unwinder cannot leave an address without code. This makes it start at the call that led there.
void UndoCallOfBadPointer([[maybe_unused]] ucontext_t* context) {
#ifdef __x86_64__
  greg_t* const registers = context->uc_mcontext.gregs;
  dl_find_object object{};
  if (_dl_find_object(std::bit_cast<void*>(registers[REG_RIP]), &object) == 0) return;
  PrintCrashLine({"  There is no code at 0x", Digits(absl::Hex(registers[REG_RIP])), "."});
  registers[REG_RIP] = *std::bit_cast<const greg_t*>(registers[REG_RSP]) - 1;
  registers[REG_RSP] += sizeof(greg_t);
#endif
}

// An upgrade replaces the program's file while the program runs. /proc/self/exe still opens the old file.
int UseSymbolsOfRunningFile(dl_phdr_info* program, size_t /*size*/, void* /*data*/) {
  const auto page = static_cast<uintptr_t>(getpagesize());
  for (const ElfW(Phdr) & segment : std::span(program->dlpi_phdr, program->dlpi_phnum)) {
    if (segment.p_type != PT_LOAD || (segment.p_flags & PF_X) == 0) continue;
    const uintptr_t begin = program->dlpi_addr + segment.p_vaddr;
    const uintptr_t end = begin + segment.p_memsz + page - 1;
    absl::debugging_internal::RegisterFileMappingHint(std::bit_cast<void*>(begin / page * page),
                                                      std::bit_cast<void*>(end / page * page),
                                                      segment.p_offset / page * page, "/proc/self/exe");
  }
  return 1;  // The program comes first, and its libraries follow.
}

[[noreturn]] void EndByReportedSignal(int /*cause*/) {
  const int number = reported_signal;
  (void)std::signal(number, SIG_DFL);
  (void)std::raise(number);
  _exit(128 + number);  // The first process of a container cannot kill itself.
}

void OnCrash(int number, siginfo_t* /*info*/, void* context) {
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
  UndoCallOfBadPointer(static_cast<ucontext_t*>(context));
  int frame = -2;  // The first two frames are this handler and its way back.
  _Unwind_Backtrace(PrintNextFrame, &frame);
  EndByReportedSignal(number);
}

class CrashStack {
 public:
  // The bytes stay uninitialised, so they take no memory until a report uses them.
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
  dl_iterate_phdr(UseSymbolsOfRunningFile, nullptr);
  ReportStackOverflows();
  struct sigaction action = {};
  action.sa_sigaction = OnCrash;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER;
  for (const int number : kCrashSignals) {
    // A sanitizer's handler gives a better report.
    struct sigaction present = {};
    if (sigaction(number, nullptr, &present) == 0 && present.sa_handler == SIG_DFL)
      (void)sigaction(number, &action, nullptr);
  }
}

void ReportStackOverflows() { thread_local const CrashStack stack; }

}  // namespace cairn
