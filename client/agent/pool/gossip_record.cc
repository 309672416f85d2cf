#include "client/agent/pool/gossip_record.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/gossip/limits.h"
#include "common/names/names.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"
#include "proto/internal/gossip.pb.h"

namespace cairn::agent {
namespace {

// The tag and the length of RecordExtras.deaths.
constexpr size_t kDeathsHeaderBytes = 5;

size_t BytesInRecord(const v1::Instance& instance) {
  const size_t bytes = instance.ByteSizeLong();
  return 1 + google::protobuf::io::CodedOutputStream::VarintSize64(bytes) + bytes;
}

}  // namespace

size_t CountFitting(const std::vector<v1::Instance>& instances) {
  size_t bytes = 0;
  for (size_t count = 0; count < instances.size(); ++count) {
    bytes += BytesInRecord(instances[count]);
    if (bytes > gossip::kMostRecordBytes) return count;
  }
  return instances.size();
}

std::string EncodeRecord(const AgentRecord& record) {
  v1::RegisterRequest request;
  request.mutable_instances()->Add(record.instances.begin(), record.instances.end());
  std::string bytes;
  {
    google::protobuf::io::StringOutputStream stream(&bytes);
    google::protobuf::io::CodedOutputStream coded(&stream);
    coded.SetSerializationDeterministic(true);
    request.SerializeToCodedStream(&coded);
  }
  gossip::RecordExtras extras;
  extras.mutable_keys()->Add(record.keys.begin(), record.keys.end());
  const size_t used = bytes.size() + extras.ByteSizeLong();
  if (used > gossip::kMostRecordBytes) return bytes;
  const size_t room =
      gossip::kMostRecordBytes - std::min(used + kDeathsHeaderBytes, gossip::kMostRecordBytes);
  for (size_t i = 0; i < std::min(record.deaths.size(), room / sizeof(uint64_t)); ++i)
    extras.add_deaths(record.deaths[i]);
  return bytes + extras.SerializeAsString();
}

AgentRecord DecodeRecord(const std::string& bytes) {
  v1::RegisterRequest request;
  gossip::RecordExtras extras;
  if (!request.ParseFromString(bytes) || !extras.ParseFromString(bytes)) return {};
  AgentRecord record{
      {}, {extras.keys().begin(), extras.keys().end()}, {extras.deaths().begin(), extras.deaths().end()}};
  record.keys.resize(std::min(record.keys.size(), gossip::kMostKeys));
  for (v1::Instance& instance : *request.mutable_instances()) {
    // A registration cannot have the state DRAINING.
    const v1::InstanceState state = instance.state();
    instance.clear_state();
    if (!v1::InstanceState_IsValid(state) || !server::CheckRegistration(instance).ok()) continue;
    instance.set_state(state);
    instance.set_draining(state == v1::INSTANCE_STATE_DRAINING);
    record.instances.push_back(std::move(instance));
  }
  return record;
}

size_t RecordBytesOf(const std::vector<ServiceConfig>& services) {
  size_t bytes = 0;
  for (const ServiceConfig& service : services) {
    v1::Instance instance = WithOwnAddress(service.instance, kSampleAddress);
    instance.set_state(v1::INSTANCE_STATE_PASSING);  // All states take the same room.
    bytes += BytesInRecord(instance);
  }
  return bytes;
}

absl::Status CheckFitsIntoRecord(const std::vector<ServiceConfig>& services) {
  const size_t bytes = RecordBytesOf(services);
  if (bytes <= gossip::kMostRecordBytes) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "this agent's instances would take ", bytes, " bytes, and gossip carries ", gossip::kMostRecordBytes,
      ": remove instances, tags or metadata, or use a cluster without gossip"));
}

}  // namespace cairn::agent
