#include "client/cli/service/discover_json.h"

#include <string>

#include "client/terminal/service_text.h"
#include "google/protobuf/empty.pb.h"
#include "google/protobuf/unknown_field_set.h"
#include "grpcpp/generic/generic_stub.h"

namespace cairn::client {
namespace {

// A message without fields keeps each field of the answer as bytes.
using UnparsedAnswer = google::protobuf::Empty;

grpc::Status DiscoverUnparsed(grpc::ClientContext& context, const Endpoint& endpoint,
                              const v1::DiscoverRequest& request, UnparsedAnswer* answer) {
  grpc::CompletionQueue queue;
  const auto call = grpc::TemplatedGenericStub<v1::DiscoverRequest, UnparsedAnswer>(endpoint.channel())
                        .PrepareUnaryCall(&context, "/cairn.v1.Registry/Discover", request, &queue);
  grpc::Status status;
  call->StartCall();
  call->Finish(answer, &status, &status);
  void* tag = nullptr;
  bool ok = false;
  queue.Next(&tag, &ok);
  return status;
}

bool IsInstanceField(const google::protobuf::UnknownField& field) {
  return field.number() == v1::DiscoverResponse::kInstancesFieldNumber &&
         field.type() == google::protobuf::UnknownField::TYPE_LENGTH_DELIMITED;
}

}  // namespace

absl::StatusOr<size_t> PrintDiscoveredJson(Client& client, const v1::DiscoverRequest& request,
                                           std::ostream& out) {
  UnparsedAnswer answer;
  absl::Status status =
      client.Run(CallKind::kRead, [&](grpc::ClientContext& context, const Endpoint& endpoint) {
        return DiscoverUnparsed(context, endpoint, request, &answer);
      });
  if (!status.ok()) return status;
  const auto damaged = [] { return absl::InternalError("the member's list of instances cannot be read"); };
  const google::protobuf::UnknownFieldSet& fields = UnparsedAnswer::GetReflection()->GetUnknownFields(answer);
  google::protobuf::UnknownFieldSet other_fields;
  for (int at = 0; at < fields.field_count(); ++at) {
    if (!IsInstanceField(fields.field(at))) other_fields.AddField(fields.field(at));
  }
  std::string bytes;
  v1::DiscoverResponse rest;
  if (!other_fields.SerializeToString(&bytes) || !rest.ParseFromString(bytes)) return damaged();

  JsonPrinter json(out);
  json->BeginObject();
  json.Tree("header", ToJson(rest.header()));
  json->Name("instances").BeginList();
  v1::Instance instance;
  for (int at = 0; at < fields.field_count(); ++at) {
    if (!IsInstanceField(fields.field(at))) continue;
    if (!instance.ParseFromString(fields.field(at).length_delimited())) return damaged();
    json.Element(instance);
  }
  json->EndList().Name("more").Bool(rest.more()).Name("degraded").Bool(rest.degraded()).EndObject();
  return static_cast<size_t>(fields.field_count() - other_fields.field_count());
}

}  // namespace cairn::client
