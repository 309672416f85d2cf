// Runs restic, which encrypts the copies of a backup and stores them.
//
// restic takes its repository, its password and the storage's credentials from this process's environment.
//
// Thread safety: none; all calls block.
#ifndef CAIRN_CLIENT_CLI_BACKUP_RESTIC_H_
#define CAIRN_CLIENT_CLI_BACKUP_RESTIC_H_

#include <atomic>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"

namespace cairn::client {

class Restic {
 public:
  // INVALID_ARGUMENT: no repository is named. Once `stop` is true, every call ends with CANCELLED.
  static absl::StatusOr<Restic> FromEnvironment(const std::atomic<bool>& stop);

  // INVALID_ARGUMENT: no variable gives a password.
  absl::Status CheckPassword() const;

  // Without the login that a URL can contain.
  const std::string& repository() const { return repository_; }

  // Returns restic's output. An error has the end of restic's messages. While restic takes long, its messages
  // also go to this process's standard error, because they say why it retries.
  absl::StatusOr<std::string> Read(const std::vector<std::string>& arguments) const;
  // Like Read, but drops the output.
  absl::Status Try(const std::vector<std::string>& arguments) const;
  // Runs restic in `folder`. Its progress and its messages go to this process's standard error.
  absl::Status RunIn(const std::string& folder, const std::vector<std::string>& arguments) const;

  // True if the storage seems to have no repository. `failure` comes from Read. This cannot tell a new place
  // from a share that is not mounted, so it never suffices for `restic init`.
  bool SeemsAbsent(const absl::Status& failure) const;

  // True if restic was stopped by a signal or lacked memory. Such a failure says nothing about the
  // repository.
  static bool WasInterrupted(const absl::Status& failure);

 private:
  Restic(std::string repository, std::vector<std::string> environment, const std::atomic<bool>& stop)
      : repository_(std::move(repository)), environment_(std::move(environment)), stop_(stop) {}

  absl::Status RunWithMessages(const std::vector<std::string>& arguments, int output) const;
  absl::Status Run(const std::string& folder, const std::vector<std::string>& arguments, int output,
                   int messages, absl::FunctionRef<void()> while_waiting) const;

  std::string repository_;
  std::vector<std::string> environment_;  // NAME=VALUE
  const std::atomic<bool>& stop_;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_BACKUP_RESTIC_H_
