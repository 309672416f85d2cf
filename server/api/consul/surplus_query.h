// A blocking query beyond its user's limit of watches. Consul's clients give up a lock after one failed read,
// so the query becomes a slow poll: it ignores changes for five seconds, and then reads the current state.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_CONSUL_SURPLUS_QUERY_H_
#define CAIRN_SERVER_API_CONSUL_SURPLUS_QUERY_H_

#include <cstddef>
#include <optional>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "server/loop/ports.h"
#include "server/wire/http/http_reply.h"

namespace cairn::server {

// Returns the place of a blocking query, while `blocking` of `max_blocking` are taken. Otherwise takes
// `reply`: a full member refuses the query, and a surplus query gets `answer` after the pause, or after its
// own `wait` if that is shorter.
std::optional<Holding> PlaceBlockingQuery(Loop& loop, size_t blocking, size_t max_blocking,
                                          absl::Duration wait, HttpReply& reply,
                                          absl::AnyInvocable<void(HttpReply)> answer);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SURPLUS_QUERY_H_
