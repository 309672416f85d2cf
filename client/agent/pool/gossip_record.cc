#include "client/agent/pool/gossip_record.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "client/gossip/limits.h"
#include "common/names/names.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"

namespace cairn::agent {

std::string EncodeRecord(const std::vector<v1::Instance>& instances) {
  v1::RegisterRequest request;
  request.mutable_instances()->Add(instances.begin(), instances.end());
  std::string record;
  {
    google::protobuf::io::StringOutputStream stream(&record);
    google::protobuf::io::CodedOutputStream coded(&stream);
    coded.SetSerializationDeterministic(true);
    request.SerializeToCodedStream(&coded);
  }
  return record;
}

std::vector<v1::Instance> DecodeRecord(const std::string& record) {
  v1::RegisterRequest request;
  if (!request.ParseFromString(record)) return {};
  std::vector<v1::Instance> instances;
  for (v1::Instance& instance : *request.mutable_instances()) {
    // A registration cannot have the state DRAINING.
    const v1::InstanceState state = instance.state();
    instance.clear_state();
    if (!v1::InstanceState_IsValid(state) || !server::CheckRegistration(instance).ok()) continue;
    instance.set_state(state);
    instance.set_draining(state == v1::INSTANCE_STATE_DRAINING);
    instances.push_back(std::move(instance));
  }
  return instances;
}

absl::Status CheckFitsIntoRecord(const std::vector<ServiceConfig>& services) {
  std::vector<v1::Instance> instances;
  instances.reserve(services.size());
  // All states take the same room.
  for (const ServiceConfig& service : services) {
    instances.emplace_back(service.instance).set_state(v1::INSTANCE_STATE_PASSING);
  }
  const size_t bytes = EncodeRecord(instances).size();
  if (bytes <= gossip::kMostRecordBytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "this agent's instances would take ", bytes, " bytes, and gossip carries ", gossip::kMostRecordBytes,
      ": remove instances, tags or metadata, or use a cluster without gossip"));
}

}  // namespace cairn::agent
