#include "server/services/registry/encoding.h"

#include <utility>

#include "common/names/limits.h"

namespace cairn::server {

using cairn::v1::DiscoverResponse;
using cairn::v1::InstanceChange;
using cairn::v1::RegistryHeader;
using cairn::v1::WatchResponse;

namespace {

void AppendTrue(int number, std::string* out) {
  out->push_back(static_cast<char>(number << 3));
  out->push_back(1);
}

void AppendInstanceChange(std::string_view instance, bool removed, std::string* out) {
  std::string change;
  change.reserve(instance.size() + 8);
  if (removed) AppendTrue(InstanceChange::kRemovedFieldNumber, &change);
  AppendField(InstanceChange::kInstanceFieldNumber, instance, &change);
  AppendField(WatchResponse::kChangesFieldNumber, change, out);
}

std::string Removed(const ServiceName& service, const WatchChange& change) {
  cairn::v1::Instance gone;
  gone.set_namespace_(service.name_space);
  gone.set_service(service.service);
  gone.set_id(change.id);
  gone.set_mod_revision(change.revision.value());
  return gone.SerializeAsString();
}

std::string Begin(const RegistryHeader& header) {
  std::string response;
  AppendField(WatchResponse::kHeaderFieldNumber, header.SerializeAsString(), &response);
  return response;
}

// Collects the changes of responses of limited size.
class PartWriter {
 public:
  void Add(std::string_view instance, bool removed) {
    if (!part_.empty() && part_.size() + instance.size() > registry_limits::kResponseBytes) {
      parts_.push_back(std::exchange(part_, {}));
    }
    AppendInstanceChange(instance, removed, &part_);
  }
  // At least one.
  std::vector<std::string> Take() {
    parts_.push_back(std::move(part_));
    return std::move(parts_);
  }

 private:
  std::string part_;
  std::vector<std::string> parts_;
};

}  // namespace

RegistryHeader Answerer::Header(storage::Revision revision, uint64_t age_ms) const {
  RegistryHeader header;
  header.set_cluster_id(cluster_id);
  header.set_member_id(member_id);
  header.set_revision(revision.value());
  header.set_age_ms(age_ms);
  return header;
}

std::string EncodeDiscover(const RegistryHeader& header, std::string_view instances, bool more,
                           bool degraded) {
  const std::string head = header.SerializeAsString();
  std::string response;
  response.reserve(FieldBytes(head.size()) + instances.size() + 4);
  AppendField(DiscoverResponse::kHeaderFieldNumber, head, &response);
  response.append(instances);
  if (more) AppendTrue(DiscoverResponse::kMoreFieldNumber, &response);
  if (degraded) AppendTrue(DiscoverResponse::kDegradedFieldNumber, &response);
  return response;
}

std::shared_ptr<const std::string> EncodeProgress(const RegistryHeader& header, bool degraded) {
  std::string response = Begin(header);
  if (degraded) AppendTrue(WatchResponse::kDegradedFieldNumber, &response);
  return std::make_shared<const std::string>(std::move(response));
}

WireParts EncodeChanges(RegistryHeader header, storage::Revision before, const ServiceName& service,
                        bool degraded, const std::vector<WatchChange>& changes) {
  PartWriter writer;
  for (const WatchChange& change : changes) {
    if (change.instance != nullptr) {
      writer.Add(change.instance->encoded, /*removed=*/false);
    } else {
      writer.Add(Removed(service, change), /*removed=*/true);
    }
  }
  const std::vector<std::string> parts = writer.Take();
  RegistryHeader early = header;
  early.set_revision(before.value());
  WireParts responses;
  for (const std::string& part : parts) {
    std::string response = Begin(&part == &parts.back() ? header : early) + part;
    if (degraded) AppendTrue(WatchResponse::kDegradedFieldNumber, &response);
    responses.push_back(std::make_shared<const std::string>(std::move(response)));
  }
  return responses;
}

WireParts EncodeFullState(const RegistryHeader& header, const CatalogService* service,
                          const InstanceSelector& selector, bool reset) {
  PartWriter writer;
  if (service != nullptr) {
    for (const auto& [id, instance] : service->instances) {
      if (selector.Matches(instance->shown)) writer.Add(instance->encoded, /*removed=*/false);
    }
  }
  const std::vector<std::string> parts = writer.Take();
  // Who goes on from an early part has not seen all: that revision is none.
  RegistryHeader early = header;
  early.set_revision(0);
  WireParts responses;
  for (const std::string& part : parts) {
    std::string response = Begin(&part == &parts.back() ? header : early) + part;
    AppendTrue(WatchResponse::kFullStateFieldNumber, &response);
    const bool is_last = &part == &parts.back();
    if (is_last) AppendTrue(WatchResponse::kFullStateEndFieldNumber, &response);
    const bool degraded = service != nullptr && service->held > 0;
    if (is_last && degraded) AppendTrue(WatchResponse::kDegradedFieldNumber, &response);
    if (reset) AppendTrue(WatchResponse::kResetFieldNumber, &response);
    responses.push_back(std::make_shared<const std::string>(std::move(response)));
  }
  return responses;
}

}  // namespace cairn::server
