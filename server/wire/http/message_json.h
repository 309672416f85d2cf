// Reads requests of the registry and of the configuration from JSON, in protobuf's mapping (lowerCamelCase or
// the fields' own names are taken; 64-bit numbers are texts; states are INSTANCE_STATE_…), and from queries.
// message_writer.h writes the answers.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_WIRE_HTTP_MESSAGE_JSON_H_
#define CAIRN_SERVER_WIRE_HTTP_MESSAGE_JSON_H_

#include <string>

#include "absl/status/status.h"
#include "google/protobuf/message.h"
#include "server/wire/http/http_message.h"

namespace cairn::server {

// INVALID_ARGUMENT: what is wrong with it. Unknown fields are refused.
absl::Status FromJson(const std::string& json, google::protobuf::Message* message);

// Fills in a request from query parameters, named as its fields are; those of `selector`, `read` and
// `client` stand beside them (?service=web&tags=a&tags=b&metadata=zone:a&only_healthy=true&stale=true). A
// parameter that names no field, and one that is no value of it, is INVALID_ARGUMENT.
absl::Status FromQuery(const HttpRequest& request, google::protobuf::Message* message);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_MESSAGE_JSON_H_
