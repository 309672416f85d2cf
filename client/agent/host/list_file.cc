#include "client/agent/host/list_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <memory>
#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/snapshot_envelope.h"

namespace cairn::agent {
namespace {

constexpr client::SnapshotFormat kHostListFormat{"CAIRNHST", 1, "list of services"};

internal::HostList NewHostList() {
  internal::HostList list;
  std::random_device random("/dev/urandom");
  for (int i = 0; i < 4; ++i) absl::StrAppend(list.mutable_secret(), absl::Hex(random(), absl::kZeroPad8));
  list.set_adopts(true);
  return list;
}

void MakeFolderOf(const std::string& path) {
  std::error_code ignored;  // The write names the cause.
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), ignored);
}

}  // namespace

// Returns false only if another process has the lock.
bool ListFile::Lock() {
  MakeFolderOf(path_);
  lock_ = FileDescriptor(open((path_ + ".lock").c_str(), O_RDONLY | O_CREAT | O_CLOEXEC, 0600));
  return !lock_.valid() || flock(lock_.get(), LOCK_EX | LOCK_NB) == 0 || errno != EWOULDBLOCK;
}

internal::HostList ListFile::Load() {
  is_taken_ = !Lock();
  if (is_taken_) {
    SetProblem(absl::AlreadyExistsError("another agent uses " + path_));
    return NewHostList();
  }
  const absl::StatusOr<client::SnapshotEnvelope> file =
      client::ReadSnapshotEnvelope(path_, kHostListFormat, "");
  if (internal::HostList list; file.ok() && list.ParseFromString(file->content)) {
    saved_ = file->content;
    return list;
  }
  if (!absl::IsNotFound(file.status())) {
    log_.Warn(
        "the list of this host's services cannot be read, so the agent adopts those in the cluster",
        {{"file", path_}, {"error", file.ok() ? "it does not parse" : std::string(file.status().message())}});
  }
  return NewHostList();
}

Async<absl::Status> ListFile::Save(const internal::HostList& list) {
  std::string bytes = list.SerializeAsString();
  if (is_taken_ || bytes == saved_) co_return absl::OkStatus();
  saved_.clear();
  const auto is_gone = std::make_shared<bool>(false);
  std::function<absl::Status()> write = [path = path_, bytes, is_gone] {
    MakeFolderOf(path);
    absl::Status status = client::WriteSnapshotEnvelope(path, kHostListFormat, {absl::Now(), "", bytes});
    if (!status.ok()) *is_gone = unlink(path.c_str()) == 0 || access(path.c_str(), R_OK) != 0;
    return status;
  };
  const absl::Status status = co_await disk_.Run(std::move(write));
  SetProblem(status);
  if (status.ok()) saved_ = std::move(bytes);
  co_return !absl::IsDeadlineExceeded(status) && *is_gone ? absl::OkStatus() : status;
}

void ListFile::SetProblem(const absl::Status& status) {
  if (std::exchange(problem_, std::string(status.message())) == problem_) return;
  if (status.ok()) return log_.Info("the list of this host's services is on the disk again");
  log_.Warn("the list of this host's services is only in memory: set snapshot-dir to a folder of this agent",
            {{"error", problem_}});
}

}  // namespace cairn::agent
