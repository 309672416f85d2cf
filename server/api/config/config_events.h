// A watch of an effective configuration as server-sent events (text/event-stream), one event for each
// WatchConfigResponse:
//
//   id: REVISION/VERSION  only where the watch can go on from: with a response that is complete
//   event: state          a part of the full state; of the last one `complete` is true
//   event: changes        what changed since; `complete` with the last part
//   event: progress       nothing changed up to this revision
//   event: error          the watch is over: {code, message, hint}
//   data: {…}             the WatchConfigResponse in JSON, one line
//
// What came since the last complete response is to be applied at once: it is one change. A client that comes
// back with Last-Event-ID (browsers do by themselves) goes on behind it; when that configuration's releases
// are no longer kept, the full state comes with reset.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONFIG_CONFIG_EVENTS_H_
#define CAIRN_SERVER_API_CONFIG_CONFIG_EVENTS_H_

#include "server/services/config/config.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

// `config` is borrowed.
HttpHandler ConfigEvents(Config& config);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONFIG_CONFIG_EVENTS_H_
