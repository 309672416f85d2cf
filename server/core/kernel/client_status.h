// Errors of the kernel and the store as clients of cairn's own APIs are told them.
//
// Thread safety: a pure function.
#ifndef CAIRN_SERVER_CORE_KERNEL_CLIENT_STATUS_H_
#define CAIRN_SERVER_CORE_KERNEL_CLIENT_STATUS_H_

#include "absl/status/status.h"
#include "proto/errors.h"

namespace cairn::server {

// The error's text and its next step.
absl::Status StatusOf(ClientError error);
// The same, but a missing or outdated login is UNAUTHENTICATED, and not etcd's INVALID_ARGUMENT.
absl::Status ServiceStatusOf(ClientError error);
// kWatchLimit as UNAVAILABLE, after which clients open a stream again.
absl::Status WatchLimitOfStream();

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_CLIENT_STATUS_H_
