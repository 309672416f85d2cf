// Answers of /v2 as etcd gives them.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_API_V2KEYS_V2_ANSWER_H_
#define CAIRN_SERVER_API_V2KEYS_V2_ANSWER_H_

#include <cstdint>
#include <string>

#include "common/json_writer.h"
#include "nlohmann/json.hpp"
#include "proto/errors.h"
#include "proto/internal/v2keys.pb.h"
#include "server/api/v2keys/v2_request.h"
#include "server/core/kernel/kernel.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

using V2Json = nlohmann::ordered_json;

// The time of day in milliseconds since the epoch.
int64_t WallMs();

// Begins the node's object. The caller may add `nodes`, and ends it.
JsonWriter& BeginV2Node(const internal::V2Node& node, int64_t now_ms, JsonWriter& json);
// Null nodes are left out.
std::string V2ChangeText(std::string_view action, const internal::V2Node* node,
                         const internal::V2Node* previous);

std::string V2Text(const V2Json& json);

// With the headers of /v2: X-Etcd-Index is `index`.
HttpResponse V2Answer(Kernel& kernel, int status, std::string text, int64_t index);
// {"errorCode", "message", "cause", "index"}
HttpResponse V2ErrorAnswer(Kernel& kernel, const V2Error& error, int64_t index);
// What the kernel says: 301 without a leader, 300 else.
HttpResponse V2ErrorAnswer(Kernel& kernel, ClientError error);
// The headers alone, for a stream.
HttpResponse V2Head(Kernel& kernel, int64_t index);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_V2KEYS_V2_ANSWER_H_
