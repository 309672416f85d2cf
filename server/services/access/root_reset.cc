#include "server/services/access/root_reset.h"

#include <unistd.h>

#include <fstream>
#include <utility>

#include "common/crypto/password.h"
#include "common/file.h"
#include "common/held_directory.h"
#include "server/core/kernel/client_status.h"

namespace cairn::server {

RootReset::RootReset(MemberKernel& kernel, const std::string& data_dir, Logger& log)
    : kernel_(kernel), path_(data_dir + "/" + std::string(kResetRootFile)), log_(log) {
  LookLater();
}

void RootReset::LookLater() {
  timer_ = kernel_.loop().After(absl::Seconds(2), [this] { Look(); });
}

void RootReset::Look() {
  // The kernel caches the absence of a file, so this call does not wait for the disk.
  if (access(path_.c_str(), F_OK) != 0) return LookLater();
  std::string hash;
  std::ifstream(path_) >> hash;
  if (!IsBcryptHash(hash)) return OnProposed(ClientError::kPasswordUnusable);
  internal::Command command;
  command.mutable_auth()->set_reset_root(hash);
  kernel_.Propose(MemberKernel::own(), std::move(command),
                  lifetime_.Guard([this](const storage::Result& result) { OnProposed(result.error); }));
}

// After a failure the file stays, so the command reports that nothing has happened.
void RootReset::OnProposed(ClientError error) {
  if (error == ClientError::kOk) {
    unlink(path_.c_str());
    SyncDirectoryOf(path_);  // A file that returns after a power cut would reset the password again.
    log_.Warn("the password of user root was reset through the data directory",
              {{"file", WithRealPaths(path_)}});
  } else {
    log_.Error("cannot reset the password of user root",
               {{"file", WithRealPaths(path_)}, {"reason", StatusOf(error)}});
  }
  LookLater();
}

}  // namespace cairn::server
