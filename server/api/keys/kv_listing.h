// GET /kv/PREFIX?keys and ?prefix: what begins with a prefix, in pages.
//
//   {"revision": "42", "count": "7", "keys": ["a", …], "next": "b"}     ?keys
//   {"revision": "42", "count": "7", "kvs": [{"key": …, "value": …}, …], "next": "b"}
//
// `count` is of all that begin with the prefix. `next`, where a page is not the last (?limit keys, or 4 MiB
// of them), is what to ask for as ?from, with ?revision for a listing of one moment.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_KEYS_KV_LISTING_H_
#define CAIRN_SERVER_API_KEYS_KV_LISTING_H_

#include "server/api/keys/kv_door.h"

namespace cairn::server {

void ServeKvListing(Kernel& kernel, KvRead read, HttpReply reply);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_KEYS_KV_LISTING_H_
