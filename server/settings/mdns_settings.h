// The settings of a member that finds the others by multicast DNS.
//
// Thread safety: free functions.

#ifndef CAIRN_SERVER_SETTINGS_MDNS_SETTINGS_H_
#define CAIRN_SERVER_SETTINGS_MDNS_SETTINGS_H_

#include "server/settings/options.h"
#include "server/settings/setting_converter.h"

namespace cairn::server {

// With --discovery-mdns, replaces the initial cluster and the advertised URLs of `request`.
void ReadMdnsDiscovery(Converter* in, StartRequest* request);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SETTINGS_MDNS_SETTINGS_H_
