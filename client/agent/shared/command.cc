#include "client/agent/shared/command.h"

#include <fcntl.h>
#include <spawn.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstring>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/buffer.hpp"
#include "boost/asio/posix/stream_descriptor.hpp"
#include "boost/asio/post.hpp"
#include "boost/asio/steady_timer.hpp"

namespace cairn::agent {
namespace {

using boost::asio::posix::stream_descriptor;

constexpr absl::Duration kFirstLook = absl::Milliseconds(1);
constexpr absl::Duration kLongestLook = absl::Seconds(1);

absl::Status ErrnoStatus(const std::string& what, int error) {
  return absl::UnavailableError(absl::StrCat(what, ": ", std::strerror(error)));
}

// Starts it in a process group of its own, with its output to `output`.
absl::StatusOr<pid_t> Spawn(const std::vector<std::string>& words, int output) {
  std::vector<char*> arguments;
  for (const std::string& word : words) arguments.push_back(const_cast<char*>(word.c_str()));
  arguments.push_back(nullptr);

  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  posix_spawn_file_actions_adddup2(&files, output, STDERR_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t none, all;
  sigemptyset(&none);
  sigfillset(&all);
  posix_spawnattr_setsigmask(&attributes, &none);
  posix_spawnattr_setsigdefault(&attributes, &all);
  posix_spawnattr_setpgroup(&attributes, 0);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  pid_t pid = 0;
  const int error = posix_spawnp(&pid, arguments[0], &files, &attributes, arguments.data(), environ);
  posix_spawnattr_destroy(&attributes);
  posix_spawn_file_actions_destroy(&files);
  if (error != 0) return ErrnoStatus(absl::StrCat("cannot run ", words[0]), error);
  return pid;
}

}  // namespace

class Command::Process : public std::enable_shared_from_this<Process> {
 public:
  Process(boost::asio::io_context& io, Done done)
      : io_(io), output_(io), ended_(io), timer_(io), reaper_(io), done_(std::move(done)) {}
  ~Process() {
    if (pid_ == 0) return;  // else the io_context has ended before it
    kill(-pid_, SIGKILL);
    waitpid(pid_, nullptr, WNOHANG);
  }

  void Start(const std::vector<std::string>& words, absl::Duration timeout, Output output) {
    const absl::StatusOr<pid_t> pid =
        output == Output::kKept ? SpawnWithPipe(words) : Spawn(words, STDERR_FILENO);
    if (!pid.ok()) return FinishLater(pid.status());
    pid_ = *pid;
    const int handle = static_cast<int>(syscall(SYS_pidfd_open, pid_, 0));
    if (handle < 0) return FinishLater(ErrnoStatus("the process cannot be followed", errno));
    ended_.assign(handle);
    ended_.async_wait(stream_descriptor::wait_read, [self = shared_from_this()](const auto& error) {
      if (!error && self->done_) self->Ended();
    });
    timer_.expires_after(absl::ToChronoNanoseconds(timeout));
    timer_.async_wait([self = shared_from_this(), timeout](const auto& error) {
      if (error || !self->done_) return;
      self->Kill();
      self->Finish(
          absl::DeadlineExceededError(absl::StrCat("it took longer than ", absl::FormatDuration(timeout))),
          -1);
    });
    if (output_.is_open()) Read();
  }

  void GiveUp() {
    done_ = nullptr;
    Kill();
    CloseAll();
  }

  bool hangs() const { return pid_ != 0 && !done_; }

 private:
  absl::StatusOr<pid_t> SpawnWithPipe(const std::vector<std::string>& words) {
    std::array<int, 2> ends{};
    if (pipe2(ends.data(), O_CLOEXEC) != 0) return ErrnoStatus("no pipe", errno);
    output_.assign(ends[0]);
    output_.non_blocking(true);
    absl::StatusOr<pid_t> pid = Spawn(words, ends[1]);
    close(ends[1]);
    return pid;
  }

  void Read() {
    output_.async_read_some(boost::asio::buffer(buffer_),
                            [self = shared_from_this()](const auto& error, size_t bytes) {
                              if (error) return;
                              self->Keep(bytes);
                              self->Read();
                            });
  }

  void Keep(size_t bytes) { text_.append(buffer_.data(), std::min(bytes, kMostOutputBytes - text_.size())); }

  void Ended() {
    int status = 0;
    waitpid(pid_, &status, 0);
    // Its children, if it left any, may go on, but not write to us.
    pid_ = 0;
    boost::system::error_code error;
    while (output_.is_open() && text_.size() < kMostOutputBytes) {
      const size_t bytes = output_.read_some(boost::asio::buffer(buffer_), error);
      if (error || bytes == 0) break;
      Keep(bytes);
    }
    if (WIFSIGNALED(status)) {
      Finish(absl::AbortedError(absl::StrCat("it was ended by signal ", WTERMSIG(status))), -1);
    } else {
      Finish(absl::OkStatus(), WEXITSTATUS(status));
    }
  }

  void Kill() {
    if (pid_ == 0) return;
    kill(-pid_, SIGKILL);
    Reap(kFirstLook);
  }

  void Reap(absl::Duration pause) {
    if (waitpid(pid_, nullptr, WNOHANG) != 0) {
      pid_ = 0;
      return;
    }
    reaper_.expires_after(absl::ToChronoNanoseconds(pause));
    reaper_.async_wait([self = shared_from_this(), pause](const auto& error) {
      if (!error) self->Reap(std::min(pause * 2, kLongestLook));
    });
  }

  void CloseAll() {
    boost::system::error_code ignored;
    output_.close(ignored);
    ended_.close(ignored);
    timer_.cancel();
  }

  void Finish(absl::Status status, int exit_code) {
    CloseAll();
    if (Done done = std::exchange(done_, nullptr)) done({std::move(status), exit_code, std::move(text_)});
  }

  void FinishLater(absl::Status status) {
    Kill();
    boost::asio::post(io_, [self = shared_from_this(), status] { self->Finish(status, -1); });
  }

  boost::asio::io_context& io_;
  stream_descriptor output_;  // open only where the output is kept
  stream_descriptor ended_;   // the process, as a descriptor: readable when it has ended
  boost::asio::steady_timer timer_;
  boost::asio::steady_timer reaper_;  // of one that was killed
  Done done_;
  pid_t pid_ = 0;  // 0: none runs that is ours to end
  std::array<char, 4096> buffer_{};
  std::string text_;
};

Command::Command(boost::asio::io_context& io, std::vector<std::string> words, absl::Duration timeout,
                 Done done, Output output)
    : process_(std::make_shared<Process>(io, std::move(done))) {
  process_->Start(words, timeout, output);
}

Command::~Command() { process_->GiveUp(); }

bool Command::hangs() const { return process_->hangs(); }

}  // namespace cairn::agent
