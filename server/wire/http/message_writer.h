// Writes a serialized message as JSON, without parsing it into an object. Bytes are base64, and 64-bit
// numbers are strings. The printer of Protocol Buffers gives the same text, but takes some twenty times as
// long.
//
// Thread safety: safe.
#ifndef CAIRN_SERVER_WIRE_HTTP_MESSAGE_WRITER_H_
#define CAIRN_SERVER_WIRE_HTTP_MESSAGE_WRITER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "google/protobuf/descriptor.h"

namespace cairn::server {

enum class JsonForm : uint8_t {
  kCairn,  // Names are in lowerCamelCase. Only unset messages and `optional` fields are left out.
  kEtcd,   // Names are those of the proto files. Fields with the default value are left out.
};

// Returns the JSON between `before` and `after`, or nothing if the bytes are malformed. It knows no groups,
// floats or signed zigzag numbers, and gives the well-known types no form of their own.
std::optional<std::string> WriteMessageJson(const google::protobuf::Descriptor& type, std::string_view bytes,
                                            JsonForm form, std::string before = "",
                                            std::string_view after = "");

}  // namespace cairn::server

#endif  // CAIRN_SERVER_WIRE_HTTP_MESSAGE_WRITER_H_
