// The calls about logins are open, so the gate lets them reach a new member. Its table of users may be far
// too old, and a client that hears "authentication is off" does not ask another member.
#ifndef CAIRN_SERVER_API_ACCESS_NEW_MEMBER_H_
#define CAIRN_SERVER_API_ACCESS_NEW_MEMBER_H_

#include "proto/errors.h"
#include "server/core/kernel/kernel.h"

namespace cairn::server {

// Returns the gate's error for a new member, or `otherwise`.
inline ClientError RefuseIfNew(const Kernel& kernel, ClientError otherwise = ClientError::kOk) {
  if (!kernel.IsNew()) return otherwise;
  return kernel.leader() ? ClientError::kTimeoutWaitApplied : ClientError::kNoLeader;
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_ACCESS_NEW_MEMBER_H_
