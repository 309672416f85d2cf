// Reads the settings of TLS and logins, and refuses addresses that would open a cluster by accident.
//
// Thread safety: a free function.
#ifndef CAIRN_SERVER_SETTINGS_SECURITY_SETTINGS_H_
#define CAIRN_SERVER_SETTINGS_SECURITY_SETTINGS_H_

#include "server/settings/options.h"
#include "server/settings/setting_converter.h"

namespace cairn::server {

// The data directory and all URLs must already be in `request->options`.
void ReadSecurity(Converter* in, StartRequest* request);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SETTINGS_SECURITY_SETTINGS_H_
