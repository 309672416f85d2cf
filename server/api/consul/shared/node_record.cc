#include "server/api/consul/shared/node_record.h"

#include <xxhash.h>

#include <algorithm>
#include <string_view>
#include <vector>

#include "absl/strings/str_format.h"
#include "server/services/registry/nodes.h"

namespace cairn::server {
namespace {

using cairn::v1::Instance;

constexpr std::string_view kOwnKeys = "consul-";
constexpr std::string_view kNodeKeys = "consul-node-";
constexpr char kNodeIdKey[] = "consul-node-id";
constexpr std::string_view kNodeTaggedKeys = "consul-node-tagged-";
// NodeMeta is plain metadata. Only its keys that begin with kOwnKeys get this prefix.
constexpr std::string_view kNodeMetaKeys = "consul-node-meta-";

std::string StoredMetaKey(const std::string& key) {
  return key.starts_with(kOwnKeys) ? std::string(kNodeMetaKeys) + key : key;
}

// Returns nullptr if catalog/register has not written one. Valid until the registry changes.
const Instance* FindNodeRecord(const InstanceSource& registry, const std::string& node) {
  const Instance* found = nullptr;
  registry.VisitNode(kConsulNodes, node, [&found](const Instance& record) {
    if (IsRegisteredNode(record)) found = &record;
    return found == nullptr;
  });
  return found;
}

NodeDetails NodeDetailsOf(const Instance& record) {
  NodeDetails details;
  for (const auto& [key, value] : record.metadata()) {
    if (key == kNodeIdKey) {
      details.id = value;
    } else if (key.starts_with(kNodeTaggedKeys)) {
      details.tagged_addresses[key.substr(kNodeTaggedKeys.size())] = value;
    } else if (key.starts_with(kNodeMetaKeys)) {
      details.meta[key.substr(kNodeMetaKeys.size())] = value;
    } else if (!key.starts_with(kOwnKeys)) {
      details.meta[key] = value;
    }
  }
  return details;
}

}  // namespace

std::string UuidOfName(const std::string& name) {
  const XXH128_hash_t hash = XXH3_128bits(name.data(), name.size());
  return absl::StrFormat("%08x-%04x-8%03x-%04x-%012x", hash.high64 >> 32, (hash.high64 >> 16) & 0xffff,
                         hash.high64 & 0xfff, 0x8000 | ((hash.low64 >> 48) & 0x3fff),
                         hash.low64 & 0xffffffffffff);
}

void SetNodeDetails(const std::string& address, const NodeDetails& details, Instance* record) {
  auto& metadata = *record->mutable_metadata();
  std::vector<std::string> replaced;
  for (const auto& [key, value] : metadata) {
    if (key != kNodeIdKey && (key.starts_with(kNodeKeys) || !key.starts_with(kOwnKeys)))
      replaced.push_back(key);
  }
  for (const std::string& key : replaced) metadata.erase(key);
  record->set_address(address);
  metadata[kNodeAddressKey] = address;
  if (!details.id.empty()) metadata[kNodeIdKey] = details.id;
  for (const auto& [key, value] : details.meta) metadata[StoredMetaKey(key)] = value;
  for (const auto& [tag, value] : details.tagged_addresses)
    metadata[std::string(kNodeTaggedKeys) + tag] = value;
}

bool IsRegisteredNode(const Instance& record) { return record.metadata().count(kNodeAddressKey) != 0; }

bool IsNodeIdTaken(const InstanceSource& registry, const std::string& node, const std::string& id) {
  if (id.empty() || NodeIdOf(registry, node) == id) return false;
  bool taken = false;
  registry.Visit({kConsulNodes, ""}, [&](const Instance& record) {
    const auto stored = record.metadata().find(kNodeIdKey);
    taken = stored != record.metadata().end() && stored->second == id;
    return !taken;
  });
  return taken;
}

std::string NodeIdOf(const InstanceSource& registry, const std::string& node) {
  const Instance* record = FindNodeRecord(registry, node);
  const std::string id = record == nullptr ? std::string() : NodeDetailsOf(*record).id;
  return id.empty() ? UuidOfName(node) : id;
}

ConsulJson NodeJson(const InstanceSource& registry, const std::string& datacenter, const Instance& instance) {
  const std::string node = NodeOf(instance);
  const Instance* record = FindNodeRecord(registry, node);
  const Instance& source = record == nullptr ? instance : *record;
  NodeDetails details = record == nullptr ? NodeDetails() : NodeDetailsOf(*record);
  const std::string address = NodeAddressOf(source);
  if (details.tagged_addresses.empty()) details.tagged_addresses = {{"lan", address}, {"wan", address}};
  return {{"ID", details.id.empty() ? UuidOfName(node) : details.id},
          {"Node", node},
          {"Address", address},
          {"Datacenter", datacenter},
          {"TaggedAddresses", ConsulObjectOf(details.tagged_addresses)},
          {"Meta", ConsulObjectOf(details.meta)},
          {"CreateIndex", source.create_revision()},
          {"ModifyIndex", source.mod_revision()}};
}

bool HasNodeMeta(const InstanceSource& registry, const Instance& instance, const HttpRequest& request) {
  return std::all_of(request.query.begin(), request.query.end(), [&](const auto& parameter) {
    const auto& [name, pair] = parameter;
    if (name != "node-meta" || pair.empty()) return true;
    const Instance* record = FindNodeRecord(registry, NodeOf(instance));
    if (record == nullptr) return false;
    const size_t colon = pair.find(':');
    const auto stored = record->metadata().find(StoredMetaKey(pair.substr(0, colon)));
    return stored != record->metadata().end() &&
           stored->second == (colon == std::string::npos ? std::string() : pair.substr(colon + 1));
  });
}

}  // namespace cairn::server
