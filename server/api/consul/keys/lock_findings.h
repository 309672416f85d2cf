// Names the locks for cairn doctor whose sessions can never end by themselves.
//
// In Consul, such a session ends when the agent on its host dies. cairn has no agent there. It must not end
// the session on a guess either, because a holder that is still alive would then share the lock with a rival.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_KEYS_LOCK_FINDINGS_H_
#define CAIRN_SERVER_API_CONSUL_KEYS_LOCK_FINDINGS_H_

#include <functional>
#include <string>

#include "server/core/kernel/kernel.h"

namespace cairn::v1 {
class DiagnoseResponse;
}  // namespace cairn::v1

namespace cairn::server {

struct LockFindingsOptions {
  Kernel& kernel;
  Caller member;    // reads the sessions
  std::string url;  // of this member, for the command that frees a lock
  bool needs_token = false;
};

// Names only the keys that `caller` may read. Calls `done` after a second at the latest, and then adds
// nothing more.
void AddLockFindings(const LockFindingsOptions& options, const Caller& caller, v1::DiagnoseResponse* out,
                     std::function<void()> done);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_KEYS_LOCK_FINDINGS_H_
