// Reports the member's state to systemd, for units with Type=notify. sd_notify(3) describes the protocol.
//
// Thread safety: any thread.
#ifndef CAIRN_SERVER_SYSTEMD_H_
#define CAIRN_SERVER_SYSTEMD_H_

#include <string_view>

#include "absl/status/status.h"

namespace cairn::server {

// Sends a state such as "READY=1" without blocking. Does nothing if NOTIFY_SOCKET is not set.
absl::Status NotifySystemd(std::string_view state);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SYSTEMD_H_
