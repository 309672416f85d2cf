// GET /kv/KEY?wait=T: the answer is held until the key is another than the client knows.
//
//   If-None-Match: "R"   it knows the value of revision R: answered at once if that is not the present one
//   ?after=R             it has seen the store at revision R (X-Cairn-Revision): answered with the first
//                        change after it, a deletion (404) too; where that was compacted, with what there is
//   neither              the next change from now on
//
// When the time is over: 304, or 404 if there is no such key.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_KEYS_KV_WAIT_H_
#define CAIRN_SERVER_API_KEYS_KV_WAIT_H_

#include <memory>

#include "server/api/keys/kv_door.h"

namespace cairn::server {

// `kv` (nullptr: there is none) is the key as read at `revision`. `place` counts the reply as one that waits.
void WaitForKey(Kernel& kernel, KvRead read, const mvccpb::KeyValue* kv, int64_t revision,
                std::shared_ptr<void> place, HttpReply reply);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_KEYS_KV_WAIT_H_
