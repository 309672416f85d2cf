#include "client/cli/backup/restic.h"

#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <iostream>
#include <map>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "client/cli/backup/backup_run.h"
#include "client/terminal/child_process.h"
#include "client/terminal/text.h"
#include "common/file.h"

namespace cairn::client {
namespace {

// A connection can hang for ever. The next copy reuses what an interrupted one has uploaded.
constexpr absl::Duration kLongestResticRun = absl::Hours(6);
// restic needs this time to remove its lock.
constexpr absl::Duration kResticGrace = absl::Seconds(10);
constexpr size_t kMostMessageBytes = 600;
// From version 0.17 on, restic exits with this code if there is no repository.
constexpr int kNoRepositoryCode = 10;
constexpr const char* kNoRepositoryPayload = "cairn/no-repository";
// restic exits with this code after a signal that it handles. A crash is different: damaged data can cause
// it.
constexpr int kSignalledCode = 130;
constexpr const char* kInterruptedPayload = "cairn/interrupted";

std::string WithoutLogin(std::string repository) {
  const size_t slashes = repository.find("://");
  const size_t at = repository.rfind('@');
  if (slashes != std::string::npos && at != std::string::npos && at > slashes)
    repository.erase(slashes + 3, at - slashes - 2);
  return repository;
}

// restic changes its folder for a copy, so relative paths would lead elsewhere.
void MakePathsAbsolute(std::map<std::string, std::string>& variables) {
  for (auto& [name, value] : variables) {
    const bool says_local = name == "RESTIC_REPOSITORY" && value.starts_with("local:");
    if (says_local) value.erase(0, value.find(':') + 1);
    const bool is_path = name == "RESTIC_REPOSITORY"
                             ? says_local || !absl::StrContains(value, ':')
                             : name == "RESTIC_PASSWORD_FILE" || name == "RESTIC_CACHE_DIR" ||
                                   name == "RESTIC_CACERT" || name == "SSL_CERT_FILE" ||
                                   name == "AWS_SHARED_CREDENTIALS_FILE" ||
                                   name == "GOOGLE_APPLICATION_CREDENTIALS";
    std::error_code ignored;
    if (is_path && !value.empty()) value = std::filesystem::absolute(value, ignored).string();
  }
}

std::string ContentOf(const FileDescriptor& file, size_t from = 0) {
  std::string bytes;
  std::array<char, 65'536> buffer{};
  for (ssize_t count = 0; (count = pread(file.get(), buffer.data(), buffer.size(),
                                         static_cast<off_t>(from + bytes.size()))) > 0;)
    bytes.append(buffer.data(), static_cast<size_t>(count));
  return bytes;
}

// Shows the messages of a restic that takes long, and says so if it has none. A quick failure is shown only
// once, in its error.
class ResticRelay {
 public:
  ResticRelay(const FileDescriptor& messages, std::string command)
      : messages_(messages), command_(std::move(command)) {}

  void Poll() {
    const absl::Duration age = SteadyTime() - started_at_;
    if (age < absl::Seconds(3)) return;
    std::string text = ContentOf(messages_, shown_bytes_);
    text.erase(text.rfind('\n') + 1);  // Keep only whole lines.
    shown_bytes_ += text.size();
    for (const absl::string_view line : absl::StrSplit(text, '\n', absl::SkipWhitespace()))
      Show(age, Printable(std::string(line)));
    if (age - shown_at_ >= absl::Seconds(30))
      Show(age, "still running after " + absl::FormatDuration(absl::Trunc(age, absl::Seconds(1))));
  }

 private:
  void Show(absl::Duration age, const std::string& line) {
    shown_at_ = age;
    std::cerr << absl::StrCat("cairn: restic ", command_, ": ", line, "\n");
  }

  const FileDescriptor& messages_;
  const std::string command_;
  const absl::Duration started_at_ = SteadyTime();
  absl::Duration shown_at_;  // counts from the start
  size_t shown_bytes_ = 0;
};

absl::Status AwaitRestic(pid_t pid, const std::string& command, const std::atomic<bool>& stop,
                         absl::FunctionRef<void()> while_waiting) {
  const absl::Duration deadline = SteadyTime() + kLongestResticRun;
  absl::Duration kill_at = absl::InfiniteDuration();
  int end = 0;
  for (pid_t ended = 0; (ended = waitpid(pid, &end, WNOHANG)) != pid;) {
    if (ended < 0 && errno != EINTR) return absl::ErrnoToStatus(errno, "waiting for restic");
    if (kill_at == absl::InfiniteDuration() && (stop || SteadyTime() > deadline)) {
      kill(pid, SIGINT);
      kill_at = SteadyTime() + kResticGrace;
    }
    if (SteadyTime() > kill_at) kill(pid, SIGKILL);
    while_waiting();
    absl::SleepFor(absl::Milliseconds(20));
  }
  if (WIFEXITED(end) && WEXITSTATUS(end) == 0) return absl::OkStatus();
  if (stop) return absl::CancelledError("the copy was stopped");
  const auto failure = [&command](const std::string& what, const char* payload) {
    absl::Status status = absl::InternalError(absl::StrCat("restic ", command, what));
    if (payload != nullptr) status.SetPayload(payload, {});
    return status;
  };
  if (SteadyTime() > deadline)
    return failure(" was stopped after " + absl::FormatDuration(kLongestResticRun), kInterruptedPayload);
  if (!WIFEXITED(end))
    return failure(absl::StrCat(" was killed by signal ", WTERMSIG(end)), kInterruptedPayload);
  const int code = WEXITSTATUS(end);
  if (code == kSignalledCode) return failure(" was interrupted", kInterruptedPayload);
  return failure(" has failed", code == kNoRepositoryCode ? kNoRepositoryPayload : nullptr);
}

}  // namespace

absl::StatusOr<Restic> Restic::FromEnvironment(const std::atomic<bool>& stop) {
  std::map<std::string, std::string> variables;
  for (char** entry = environ; *entry != nullptr; ++entry)
    variables.insert(std::pair<std::string, std::string>(absl::StrSplit(*entry, absl::MaxSplits('=', 1))));
  if (variables["RESTIC_REPOSITORY"].empty()) {
    return absl::InvalidArgumentError(
        "RESTIC_REPOSITORY is not set: set it to the place for the copies, such as "
        "s3:https://s3.example.com/BUCKET/cairn");
  }
  MakePathsAbsolute(variables);
  // From version 0.18 on, restic would list only the snapshots of that host. The copies have the host
  // "cairn".
  variables.erase("RESTIC_HOST");
  // Without a terminal, restic then prints its progress once a minute.
  if (isatty(STDERR_FILENO) == 0) variables.try_emplace("RESTIC_PROGRESS_FPS", "0.0167");
  std::vector<std::string> environment;
  for (const auto& [name, value] : variables) {
    if (!name.starts_with("CAIRN_")) environment.push_back(absl::StrCat(name, "=", value));
  }
  return Restic(WithoutLogin(variables["RESTIC_REPOSITORY"]), std::move(environment), stop);
}

absl::Status Restic::CheckPassword() const {
  for (const std::string& entry : environment_) {
    for (const char* name : {"RESTIC_PASSWORD=", "RESTIC_PASSWORD_FILE=", "RESTIC_PASSWORD_COMMAND="}) {
      if (entry.starts_with(name) && entry != name) return absl::OkStatus();
    }
  }
  return absl::InvalidArgumentError(
      "the copies need a password: set RESTIC_PASSWORD_FILE or RESTIC_PASSWORD, and keep the password at "
      "another site too");
}

absl::StatusOr<std::string> Restic::Read(const std::vector<std::string>& arguments) const {
  const FileDescriptor output(memfd_create("output", MFD_CLOEXEC));
  if (!output.valid()) return absl::ErrnoToStatus(errno, "preparing restic's output");
  if (absl::Status status = RunWithMessages(arguments, output.get()); !status.ok()) return status;
  return ContentOf(output);
}

absl::Status Restic::Try(const std::vector<std::string>& arguments) const {
  return RunWithMessages(arguments, -1);
}

absl::Status Restic::RunWithMessages(const std::vector<std::string>& arguments, int output) const {
  const FileDescriptor messages(memfd_create("messages", MFD_CLOEXEC));
  if (!messages.valid()) return absl::ErrnoToStatus(errno, "preparing restic's messages");
  ResticRelay relay(messages, arguments.front());
  absl::Status status = Run("", arguments, output, messages.get(), [&relay] { relay.Poll(); });
  if (status.ok()) return status;
  std::string text = ContentOf(messages);
  // Go prints this before a long stack trace. Unlike other crashes, it says nothing about the repository.
  if (absl::StrContains(text, "runtime: out of memory") ||
      absl::StrContains(text, "cannot allocate memory")) {
    text = "restic has run out of memory";
    status.SetPayload(kInterruptedPayload, {});
  }
  text.erase(0, text.size() - std::min(text.size(), kMostMessageBytes));
  text = absl::StrReplaceAll(absl::StripAsciiWhitespace(text), {{"\n", " "}});
  if (text.empty()) return status;
  absl::Status failure(status.code(), absl::StrCat(status.message(), ": ", text));
  for (const char* payload : {kNoRepositoryPayload, kInterruptedPayload}) {
    if (status.GetPayload(payload).has_value()) failure.SetPayload(payload, {});
  }
  return failure;
}

absl::Status Restic::RunIn(const std::string& folder, const std::vector<std::string>& arguments) const {
  return Run(folder, arguments, STDERR_FILENO, STDERR_FILENO, [] {});
}

absl::Status Restic::Run(const std::string& folder, const std::vector<std::string>& arguments, int output,
                         int messages, absl::FunctionRef<void()> while_waiting) const {
  if (stop_) return absl::CancelledError("the copy was stopped");
  std::vector<std::string> words = {"restic"};
  words.insert(words.end(), arguments.begin(), arguments.end());
  const absl::StatusOr<pid_t> pid = StartChild(
      {.words = words, .output = output, .errors = messages, .folder = folder, .environment = environment_});
  if (absl::IsNotFound(pid.status()))
    return absl::NotFoundError("restic is not installed: install it, for example with apt install restic");
  return pid.ok() ? AwaitRestic(*pid, arguments.front(), stop_, while_waiting) : pid.status();
}

bool Restic::WasInterrupted(const absl::Status& failure) {
  return failure.GetPayload(kInterruptedPayload).has_value();
}

bool Restic::SeemsAbsent(const absl::Status& failure) const {
  if (failure.GetPayload(kNoRepositoryPayload).has_value()) return true;
  if (repository_.starts_with('/'))
    return absl::StrContains(failure.message(), "/config: no such file or directory");
  // An older restic has only words for this, and no version has a code for a missing bucket. Match whole
  // sentences, because S3 also says of a refused access key that it "does not exist".
  constexpr std::array kSentences = {
      ": The specified key does not exist", ": The specified bucket does not exist",
      "The specified blob does not exist",  "The specified container does not exist",
      ": <config/> does not exist",         "stat: file does not exist"};
  const size_t verdict = failure.message().rfind("unable to open config file");
  return verdict != std::string::npos && std::ranges::any_of(kSentences, [&](const char* sentence) {
           return absl::StrContains(failure.message().substr(verdict), sentence);
         });
}

}  // namespace cairn::client
