// `cairn auth reset-root`. The command leaves a password hash in a member's data directory. The member
// removes the file once the cluster has applied the hash.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cli/security/answers.h"
#include "client/cli/security/auth_actions.h"
#include "client/cli/security/auth_client.h"
#include "client/cli/security/password_input.h"
#include "client/terminal/progress.h"
#include "common/crypto/password.h"
#include "common/file.h"

namespace cairn::client {
namespace {

constexpr int kResetWaitSeconds = 30;
constexpr int kResetLooksPerSecond = 10;

// The member must be able to read the file from the moment it appears, also if root runs this command.
absl::Status HandOverHash(const std::string& path, const std::string& hash, const struct stat& directory) {
  const std::string staged = absl::StrCat(path, ".", getpid());
  unlink(staged.c_str());  // A killed process with the same id may have left the file.
  StagedFile file(path);
  if (!file.Create(staged, O_WRONLY | O_EXCL) || !file.Write(hash + "\n") || !file.Sync())
    return absl::FailedPreconditionError(absl::StrCat("cannot write ", staged, ": ", std::strerror(errno)));
  const bool is_owned =
      directory.st_uid == geteuid() || fchown(file.fd(), directory.st_uid, directory.st_gid) == 0;
  if (is_owned && file.CommitInAnyDirectory()) return absl::OkStatus();
  const int error = errno;
  if (file.renamed()) unlink(path.c_str());
  return absl::FailedPreconditionError(
      absl::StrCat("cannot hand ", path, " to the member: ", std::strerror(error)));
}

// Returns true if the member has removed the file in time. Otherwise the file is withdrawn, because it would
// replace the password at some later start.
bool AwaitHashRemoval(Session& session, const std::string& path) {
  Progress progress(session.progress());
  for (int look = 0; look < kResetWaitSeconds * kResetLooksPerSecond; ++look) {
    if (access(path.c_str(), F_OK) != 0 && errno == ENOENT) return true;
    progress.Text(absl::StrCat("waiting for the member: ", look / kResetLooksPerSecond, " of ",
                               kResetWaitSeconds, " s"));
    absl::SleepFor(absl::Seconds(1) / kResetLooksPerSecond);
  }
  if (unlink(path.c_str()) != 0) return errno == ENOENT;
  SyncDirectoryOf(path);
  return false;
}

}  // namespace

int RunResetRoot(Session& session, const AuthArguments& arguments) {
  const std::string& dir = arguments.data_dir;
  struct stat directory = {};
  if (stat(dir.c_str(), &directory) != 0 || access((dir + "/identity").c_str(), F_OK) != 0) {
    const char* reason = std::strerror(errno);
    return FailWithAdvice(
        session,
        absl::InvalidArgumentError(
            absl::StrCat(dir, " is not a data directory that you can use: ", dir, "/identity: ", reason)),
        "give the --data-dir of a running member, and run the command as that directory's owner", kExitUsage);
  }
  const absl::StatusOr<Secret> password = ReadNewPassword(session, arguments.password_file, kRootName);
  if (!password.ok()) return session.FailUsage(password.status());

  const std::string path = dir + "/" + std::string(kResetRootFile);
  const absl::Status status = HandOverHash(path, HashPassword(*password, kDefaultBcryptCost), directory);
  if (!status.ok()) return FailWithAdvice(session, status, "run the command as the directory's owner");
  if (!AwaitHashRemoval(session, path)) {
    return FailWithAdvice(session,
                          absl::DeadlineExceededError(absl::StrCat(
                              "no member has confirmed the new password within ", kResetWaitSeconds, " s")),
                          "look at the member's log; the member must run, its cluster needs a leader, and "
                          "user root must exist");
  }
  return ReportOutcome(session, status, {{"user", kRootName}}, "user root has a new password");
}

}  // namespace cairn::client
