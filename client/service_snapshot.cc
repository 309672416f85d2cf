#include "client/service_snapshot.h"

#include <climits>
#include <iterator>
#include <string_view>
#include <utility>
#include <vector>

#include "client/snapshot_envelope.h"
#include "google/protobuf/io/coded_stream.h"
#include "google/protobuf/io/zero_copy_stream_impl_lite.h"

namespace cairn::client {
namespace {

constexpr SnapshotFormat kServiceFormat = {.magic = "CAIRNSVC", .version = 1, .of = "service or selector"};
// The wire type 2 means that a length follows.
constexpr uint32_t kInstanceTag = v1::DiscoverResponse::kInstancesFieldNumber << 3U | 2U;

// Equal messages give equal bytes within one program and one version of it; others are refused, which is
// safe.
std::string Canonical(const v1::DiscoverRequest& what) {
  v1::DiscoverRequest asked;
  asked.set_namespace_(what.namespace_().empty() ? "default" : what.namespace_());
  asked.set_service(what.service());
  *asked.mutable_selector() = what.selector();
  std::string bytes;
  {
    google::protobuf::io::StringOutputStream stream(&bytes);
    google::protobuf::io::CodedOutputStream coded(&stream);
    coded.SetSerializationDeterministic(true);
    asked.SerializeToCodedStream(&coded);
  }
  return bytes;
}

}  // namespace

absl::Status WriteServiceSnapshot(const std::string& path, const ServiceSnapshot& snapshot) {
  v1::DiscoverResponse response;
  response.mutable_header()->set_revision(snapshot.revision);
  SnapshotEnvelope envelope = {
      .known_at = snapshot.known_at, .what = Canonical(snapshot.what), .content = {}};
  {
    // The instances follow the header one by one, because a copy of them costs more than all the rest.
    google::protobuf::io::StringOutputStream stream(&envelope.content);
    google::protobuf::io::CodedOutputStream coded(&stream);
    response.SerializeToCodedStream(&coded);
    for (const v1::Instance& instance : snapshot.instances) {
      coded.WriteTag(kInstanceTag);
      coded.WriteVarint64(instance.ByteSizeLong());
      instance.SerializeWithCachedSizes(&coded);
    }
  }
  if (envelope.content.size() > INT_MAX) return absl::ResourceExhaustedError("a service of more than 2 GiB");
  return WriteSnapshotEnvelope(path, kServiceFormat, envelope);
}

absl::StatusOr<ServiceSnapshot> ReadServiceSnapshot(const std::string& path,
                                                    const v1::DiscoverRequest& what) {
  const absl::StatusOr<SnapshotEnvelope> envelope =
      ReadSnapshotEnvelope(path, kServiceFormat, Canonical(what));
  if (!envelope.ok()) return envelope.status();
  v1::DiscoverResponse response;
  if (!response.ParseFromString(envelope->content)) {
    return DamagedSnapshot(path, "its instances cannot be read");
  }
  ServiceSnapshot snapshot;
  snapshot.what = what;
  snapshot.known_at = envelope->known_at;
  snapshot.revision = response.header().revision();
  auto& instances = *response.mutable_instances();
  snapshot.instances = InstanceSet(std::vector<v1::Instance>(std::make_move_iterator(instances.begin()),
                                                             std::make_move_iterator(instances.end())));
  return snapshot;
}

}  // namespace cairn::client
