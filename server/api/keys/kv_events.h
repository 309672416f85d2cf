// GET /kv/KEY?watch[&prefix], or with Accept: text/event-stream: changes as server-sent events.
//
//   id: REVISION        behind which the stream can be gone on from: with the last change of a revision only
//   event: put|delete   data: {"key", "value", "createRevision", "modRevision", …}; of a delete key,
//   modRevision event: progress     data: {"revision"}: all up to it has been sent; also the first event
//   event: error        data: {code, message, hint}: the stream is over
//
// Without Last-Event-ID (or ?after) what changes from now on. A client that does not keep up is sent later
// what changed meanwhile; nothing is left out.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_KEYS_KV_EVENTS_H_
#define CAIRN_SERVER_API_KEYS_KV_EVENTS_H_

#include <memory>

#include "server/api/keys/kv_door.h"

namespace cairn::server {

// `place` counts the stream as one that waits.
void ServeKvEvents(Kernel& kernel, const KvRead& read, std::shared_ptr<void> place, HttpReply reply);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_KEYS_KV_EVENTS_H_
