// Writes the JSON form of etcd's gateway. Fields have their names from the proto files, and fields with the
// default value are left out. Bytes are base64, and 64-bit numbers are strings.
//
// Thread safety: a free function.
#ifndef CAIRN_SERVER_API_GATEWAY_ETCD_JSON_H_
#define CAIRN_SERVER_API_GATEWAY_ETCD_JSON_H_

#include <string>

#include "google/protobuf/message.h"

namespace cairn::server {

// Handles the field types of etcd's messages, which have no maps and no floating-point numbers.
void AppendEtcdJson(const google::protobuf::Message& message, std::string* out);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_GATEWAY_ETCD_JSON_H_
