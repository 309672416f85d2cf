// GET /v2/keys/PATH?wait=true: one event, or with stream=true all of them, a line of JSON each. A client of a
// stream that does not keep up is sent the rest once it takes more. Only when that is no longer known
// (V2Events) it is cut off, as etcd does it: it goes on from its last event by waitIndex.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_WATCH_H_
#define CAIRN_SERVER_API_V2KEYS_V2_WATCH_H_

#include "server/api/v2keys/v2_events.h"
#include "server/api/v2keys/v2_request.h"
#include "server/core/kernel/kernel.h"
#include "server/wire/http/http_reply.h"

namespace cairn::server {

// `events` outlives the connections.
void ServeV2Watch(Kernel& kernel, V2Events& events, const V2Request& request, Holding watch, HttpReply reply);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_WATCH_H_
