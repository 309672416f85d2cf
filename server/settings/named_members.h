// What the settings have in common when a member's URLs follow from its name: --discovery-mdns and
// --member-set-size.
//
// Thread safety: free functions.

#ifndef CAIRN_SERVER_SETTINGS_NAMED_MEMBERS_H_
#define CAIRN_SERVER_SETTINGS_NAMED_MEMBERS_H_

#include <string>
#include <vector>

#include "server/settings/options.h"
#include "server/settings/setting_converter.h"

namespace cairn::server {

// Returns --listen-peer-urls, whose default is https on all addresses in these modes.
std::vector<Url> ReadPeerListeners(Converter* in);

// Demands peer certificates, and advertises `host` to peers and clients. `mode` is the setting that asks for
// it.
void AdvertiseHost(Converter* in, const std::string& mode, const std::string& host, Options* options);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SETTINGS_NAMED_MEMBERS_H_
