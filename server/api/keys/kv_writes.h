// PUT and DELETE at /kv/KEY. Conditions are compared in the same transaction as the change is made:
//
//   If-Match: "R"        the key stands at mod revision R
//   If-Match: *          there is such a key
//   If-None-Match: *     there is none (PUT)
//
// Else 412, with the present ETag if there is one. PUT takes ?lease=ID, as `cairn lease grant` shows it.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_API_KEYS_KV_WRITES_H_
#define CAIRN_SERVER_API_KEYS_KV_WRITES_H_

#include "server/api/keys/kv_door.h"

namespace cairn::server {

void ServeKvPut(KvDoor& door, const HttpRequest& request, HttpReply reply);
void ServeKvDelete(KvDoor& door, const HttpRequest& request, HttpReply reply);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_KEYS_KV_WRITES_H_
