// A blocking query beyond its user's limit of watches. Consul's clients give up a lock after one failed read,
// so the query becomes a slow poll: it ignores changes for five seconds, and then reads the current state.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_SURPLUS_QUERY_H_
#define CAIRN_SERVER_API_CONSUL_SURPLUS_QUERY_H_

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "server/loop/ports.h"
#include "server/wire/http/http_reply.h"

namespace cairn::server {

// Calls `answer` after the pause, or after the query's own `wait` if that is shorter, unless the client has
// left.
void PauseSurplusQuery(Loop& loop, absl::Duration wait, HttpReply reply,
                       absl::AnyInvocable<void(HttpReply)> answer);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SURPLUS_QUERY_H_
