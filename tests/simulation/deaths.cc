#include "tests/simulation/deaths.h"

#include <signal.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <string>
#include <string_view>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/check.h"
#include "tests/simulation/pods.h"

namespace cairn::sim {
namespace {

constexpr unsigned kSecondsToTell = 10;
// No run of the usual length takes so long; a bug may keep one busy for ever.
constexpr int64_t kSecondsPerRun = 20;
constexpr int64_t kWallSecondsPerProcessorSecond = 30;
constexpr int kExitFailed = 1;

// What the child tells; it outlives the child.
struct Told {
  uint64_t seed;
  uint64_t steps;
  int64_t simulated_ns;
  int members;
  int clients;
  Checker checker;
  std::array<char, 1 << 12> violation;
  std::array<char, 1 << 12> profile;
  std::array<char, 1 << 20> last_events;  // a line each; untouched pages cost nothing
};

// Globals: a signal's handler is handed nothing.
void (*tell_of_death)(const RunOptions&, const RunReport&) = nullptr;
Told* told_to_parent = nullptr;

void OnSignal(int signal) {
  const Cluster* cluster = Cluster::current();
  // A second signal ends the process as if there were no handler; so does going on now.
  if (cluster == nullptr || tell_of_death == nullptr) return;
  // (Under --no-system-calls this one is none too many: it has been made already.)
  if (signal != SIGSYS) alarm(kSecondsToTell);
  RunReport report = cluster->SoFar();
  const bool is_late = signal == SIGPROF || signal == SIGALRM;
  report.checker = is_late ? Checker::kLiveness : Checker::kCrash;
  report.violation = is_late ? "busy without end" : absl::StrCat("ended by signal: ", strsignal(signal));
  tell_of_death(cluster->options(), report);
  _exit(kExitFailed);
}

template <size_t kSize>
void Copy(std::string_view from, std::array<char, kSize>* to) {
  const size_t size = std::min(from.size(), kSize - 1);
  std::copy_n(from.begin(), size, to->begin());
  (*to)[size] = '\0';
}

void TellParent(const RunOptions& options, const RunReport& report) {
  Told& told = *told_to_parent;
  told.seed = options.seed;
  told.steps = report.steps;
  told.simulated_ns = absl::ToInt64Nanoseconds(report.simulated);
  told.members = report.members;
  told.clients = report.clients;
  told.checker = report.checker;
  Copy(report.violation, &told.violation);
  Copy(report.profile, &told.profile);
  Copy(absl::StrJoin(report.last_events, "\n"), &told.last_events);
}

// On a busy machine, a limit by the wall clock would blame a sound seed. The wall clock only ends a deadlock.
void LimitProcessorTime(int64_t seconds) {
  itimerval limit{};
  limit.it_value.tv_sec = seconds;
  CAIRN_CHECK(setitimer(ITIMER_PROF, &limit, nullptr) == 0) << "no timer for the processor time";
  alarm(static_cast<unsigned>(seconds * kWallSecondsPerProcessorSecond));
}

[[noreturn]] void RunChild(RunOptions options, uint64_t seeds, const std::function<void()>& prepare) {
  TellOfDeaths(TellParent);
  if (prepare) prepare();
  const uint64_t end = options.seed + seeds;
  for (; options.seed < end; ++options.seed) {
    told_to_parent->seed = options.seed;
    LimitProcessorTime(kSecondsPerRun + absl::ToInt64Seconds(options.faulty_time) / kSecondsPerRun);
    const RunReport report = Simulate(options);
    if (report.violation.empty()) continue;
    TellParent(options, report);
    _exit(kExitFailed);
  }
  _exit(0);
}

// What a failed check has written.
std::string Words(int file) {
  std::string words(1000, '\0');
  const ssize_t size = pread(file, words.data(), words.size(), 0);
  words.resize(static_cast<size_t>(std::max<ssize_t>(size, 0)));
  return words.substr(0, words.find('\n'));
}

}  // namespace

void TellOfDeaths(void (*tell)(const RunOptions& options, const RunReport& report)) {
  tell_of_death = tell;
  // A stack of its own: the usual one may be what has run out.
  static std::array<char, 1 << 18> stack;
  stack_t other{};
  other.ss_sp = stack.data();
  other.ss_size = stack.size();
  CAIRN_CHECK(sigaltstack(&other, nullptr) == 0) << "no stack for signals";
  struct sigaction action{};
  action.sa_handler = OnSignal;
  action.sa_flags = static_cast<int>(SA_RESETHAND) | SA_ONSTACK;
  for (const int signal : {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGSYS, SIGALRM, SIGPROF}) {
    CAIRN_CHECK(sigaction(signal, &action, nullptr) == 0) << "signal " << signal << " cannot be handled";
  }
}

std::optional<FailedRun> RunInChild(const RunOptions& options, uint64_t seeds,
                                    const std::function<void()>& prepare) {
  void* memory = mmap(nullptr, sizeof(Told), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
  const int words = memfd_create("words", MFD_CLOEXEC);
  CAIRN_CHECK(memory != MAP_FAILED && words >= 0) << "no memory to share with a child";
  auto* told = static_cast<Told*>(memory);
  const pid_t child = fork();
  CAIRN_CHECK(child >= 0) << "cannot start a child";
  if (child == 0) {
    dup2(words, STDERR_FILENO);
    told_to_parent = told;
    RunChild(options, seeds, prepare);
  }
  int status = 0;
  CAIRN_CHECK(waitpid(child, &status, 0) == child) << "lost a child";
  std::optional<FailedRun> failed;
  if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
    failed.emplace();
    failed->seed = told->seed;
    RunReport& report = failed->report;
    report.steps = told->steps;
    report.simulated = absl::Nanoseconds(told->simulated_ns);
    report.members = told->members;
    report.clients = told->clients;
    report.checker = told->checker;
    report.violation = told->violation.data();
    report.profile = told->profile.data();
    report.last_events = absl::StrSplit(told->last_events.data(), '\n', absl::SkipEmpty());
    if (report.checker == Checker::kCrash) absl::StrAppend(&report.violation, ": ", Words(words));
    if (report.violation.empty()) report.violation = "died before it could say why";
  }
  close(words);
  munmap(memory, sizeof(Told));
  return failed;
}

}  // namespace cairn::sim
