// The form of `-o json`: one object a line, the same fields in every version (client/README.md lists them).
//
// Bytes (keys, values) are a JSON string when they are UTF-8, else {"base64": "..."}. Ids are strings of 16
// hexadecimal digits, since JSON numbers lose digits beyond 2^53; revisions, counts and seconds are numbers.
// Fields that do not apply are left out.
//
// Thread safety: free functions.
#ifndef CAIRN_CLIENT_TERMINAL_JSON_H_
#define CAIRN_CLIENT_TERMINAL_JSON_H_

#include <string_view>

#include "nlohmann/json.hpp"
#include "proto/etcd/rpc.pb.h"

namespace cairn::client {

using Json = nlohmann::ordered_json;

Json BytesToJson(std::string_view bytes);
Json ToJson(const etcdserverpb::ResponseHeader& header);
Json ToJson(const etcdserverpb::LeaseGrantResponse& response);
Json ToJson(const etcdserverpb::LeaseKeepAliveResponse& response);
Json ToJson(const etcdserverpb::LeaseTimeToLiveResponse& response);
Json ToJson(const etcdserverpb::LeaseLeasesResponse& response);
Json ToJson(const etcdserverpb::StatusResponse& response);
Json ToJson(const etcdserverpb::AlarmResponse& response);

// One line with its line break. Characters that could command a terminal are escaped, which keeps the value.
std::string JsonLine(const Json& json);

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_TERMINAL_JSON_H_
