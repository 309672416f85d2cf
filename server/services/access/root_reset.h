// Picks up the file that `cairn auth reset-root` leaves in the data directory, and proposes its hash for user
// `root`. Whoever can write to that directory owns the data anyway.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_ACCESS_ROOT_RESET_H_
#define CAIRN_SERVER_SERVICES_ACCESS_ROOT_RESET_H_

#include <memory>
#include <string>

#include "common/lifetime.h"
#include "common/log.h"
#include "server/core/kernel/member_kernel.h"

namespace cairn::server {

class RootReset {
 public:
  RootReset(MemberKernel& kernel, const std::string& data_dir, Logger& log);

 private:
  void LookLater();
  void Look();
  void OnProposed(ClientError error);

  MemberKernel& kernel_;
  const std::string path_;
  Logger& log_;
  std::unique_ptr<Timer> timer_;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_ACCESS_ROOT_RESET_H_
