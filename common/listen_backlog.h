// The length of a listener's queue of connections.
#ifndef CAIRN_COMMON_LISTEN_BACKLOG_H_
#define CAIRN_COMMON_LISTEN_BACKLOG_H_

#include <limits>

namespace cairn {

// The kernel lowers this to net.core.somaxconn. The constant SOMAXCONN would ignore a higher setting.
inline constexpr int kListenBacklog = std::numeric_limits<int>::max();

}  // namespace cairn

#endif  // CAIRN_COMMON_LISTEN_BACKLOG_H_
