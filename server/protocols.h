// The protocols that protocols.def lists.
#ifndef CAIRN_SERVER_PROTOCOLS_H_
#define CAIRN_SERVER_PROTOCOLS_H_

#include <vector>

#include "server/settings/setting.h"

namespace cairn::server {

struct Protocol;

std::vector<const Protocol*> Protocols();
std::vector<Setting> ProtocolSettings();

}  // namespace cairn::server

#endif  // CAIRN_SERVER_PROTOCOLS_H_
