// A watch of a service as server-sent events (text/event-stream), one event for each WatchResponse:
//
//   id: REVISION          only where the watch can go on from: not within the parts of a full state
//   event: state          a part of the full state; of the last one fullStateEnd is true
//   event: changes        what changed since
//   event: progress       nothing changed up to this revision
//   event: error          the watch is over: {code, message, hint}
//   data: {…}             the WatchResponse in JSON, one line
//
// A client that comes back with Last-Event-ID (browsers do by themselves) goes on behind it; when what
// changed since is no longer known, the full state comes again with reset. A client that does not keep up
// gets, once it does, what changed meanwhile in one.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_REGISTRY_REGISTRY_EVENTS_H_
#define CAIRN_SERVER_API_REGISTRY_REGISTRY_EVENTS_H_

#include "server/services/registry/registry.h"
#include "server/wire/http/http_router.h"

namespace cairn::server {

// `registry` is borrowed.
HttpHandler RegistryEvents(Registry& registry);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_REGISTRY_REGISTRY_EVENTS_H_
