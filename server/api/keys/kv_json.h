// Keys and values as JSON. Bytes are a text when they are UTF-8, else {"base64": "…"}; 64-bit numbers are
// texts, as in the JSON of the other doors; a lease is 16 hexadecimal digits, as `cairn lease` shows it.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_KEYS_KV_JSON_H_
#define CAIRN_SERVER_API_KEYS_KV_JSON_H_

#include <cstdint>
#include <string>

#include "common/json_writer.h"
#include "nlohmann/json.hpp"
#include "proto/etcd/kv.pb.h"

namespace cairn::server {

using KvJson = nlohmann::ordered_json;

JsonWriter& WriteKvBytes(const std::string& bytes, JsonWriter& json);
JsonWriter& WriteKeyValue(const mvccpb::KeyValue& kv, JsonWriter& json);
std::string LeaseText(int64_t lease);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_KEYS_KV_JSON_H_
