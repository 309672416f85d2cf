// Reads the JSON requests of etcd's gateway. Protobuf's own parser does not fit: it ignores unknown enum
// names along with unknown fields, and it refuses two things that etcd accepts.
//
// - base64 may have line breaks.
// - An object may have several fields of one `oneof`. A comparison uses the field that its target names.
//   Elsewhere the last field counts.
//
// Thread safety: a free function.
#ifndef CAIRN_SERVER_API_GATEWAY_ETCD_JSON_READER_H_
#define CAIRN_SERVER_API_GATEWAY_ETCD_JSON_READER_H_

#include <string_view>

#include "absl/status/status.h"
#include "google/protobuf/message.h"

namespace cairn::server {

// Reads the first JSON object of `*text`, and removes it and the white space after it. Unknown fields are
// ignored, and unknown enum names are refused.
absl::Status TakeEtcdJson(std::string_view* text, google::protobuf::Message* message);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_GATEWAY_ETCD_JSON_READER_H_
