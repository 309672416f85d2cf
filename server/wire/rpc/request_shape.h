// Counts the fields of a serialized request without parsing it. Two bytes on the wire can become an object of
// hundreds of bytes, so a request's size alone does not bound its cost.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_WIRE_RPC_REQUEST_SHAPE_H_
#define CAIRN_SERVER_WIRE_RPC_REQUEST_SHAPE_H_

#include <cstddef>
#include <string_view>

#include "absl/status/status.h"
#include "google/protobuf/descriptor.h"

namespace cairn::rpc {

struct ShapeLimits {
  // The fields and list entries of one object. The request is an object, and so is each message in a list.
  // Any other message counts as part of the object around it, because its repetitions merge into one.
  size_t list_entries;
  size_t messages;  // in the whole request
};

// Returns true if the request has so few fields that the loop may parse it. Reads only that many fields.
bool HasFewFields(std::string_view bytes, const google::protobuf::Descriptor& type);

// INVALID_ARGUMENT: the request exceeds a limit. INTERNAL: it is malformed.
absl::Status CheckShape(std::string_view bytes, const google::protobuf::Descriptor& type,
                        const ShapeLimits& limits);

// The refusals that gRPC and JSON requests share.
absl::Status TooManyListEntries(size_t limit);
absl::Status TooManyMessages(size_t limit);
// INTERNAL, as in grpc-go.
absl::Status Unparsable(const google::protobuf::Descriptor& type);

}  // namespace cairn::rpc

#endif  // CAIRN_SERVER_WIRE_RPC_REQUEST_SHAPE_H_
