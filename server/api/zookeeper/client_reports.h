// What the four-letter words `stat`, `cons`, `dump` and `wchs` say about clients, in the formats of ZooKeeper
// 3.9.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_CLIENT_REPORTS_H_
#define CAIRN_SERVER_API_ZOOKEEPER_CLIENT_REPORTS_H_

#include <string>

#include "server/api/zookeeper/hub.h"
#include "server/api/zookeeper/session_pages.h"
#include "server/core/kernel/visible.h"

namespace cairn::zookeeper {

enum class Detail : uint8_t { kBrief, kFull };

// One line for each connection of this member.
std::string ReportConnections(const Hub& hub, Detail detail);
// The sessions of the whole cluster. It shows only the ephemeral nodes that are `visible`.
std::string ReportSessions(const Hub& hub, const SessionPage& page, const server::Visible& visible);
std::string ReportWatches(const Watches& watches);

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_CLIENT_REPORTS_H_
