// Reads --auth-token. cairn has one kind of session token, and also accepts etcd's setting for JWT.
//
// Thread safety: a free function.
#ifndef CAIRN_SERVER_SETTINGS_TOKEN_SETTING_H_
#define CAIRN_SERVER_SETTINGS_TOKEN_SETTING_H_

#include "server/settings/options.h"
#include "server/settings/setting_converter.h"

namespace cairn::server {

// Sets the tokens' TTL from --auth-token and --auth-token-ttl. For JWT, it adds one note.
void ReadTokenSettings(Converter* in, StartRequest* request);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SETTINGS_TOKEN_SETTING_H_
