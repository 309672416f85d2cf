#include "client/bridge/consul_entries.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/message_text.h"
#include "common/names/bridge.h"

namespace cairn::client::bridge {
namespace {

// Consul allows 64 pairs, and a copy needs two of its own.
constexpr size_t kMostPairs = 62, kLongestKey = 128, kLongestValue = 512;

// Returns the pairs that Consul takes, and adds the other keys to `left_out`.
Metadata FitForConsul(Metadata pairs, bool is_from_cairn, std::string* left_out) {
  const auto may_be_in_key = [](unsigned char c) { return absl::ascii_isalnum(c) || c == '-' || c == '_'; };
  size_t kept = 0;
  std::erase_if(pairs, [&](const auto& pair) {
    const auto& [key, value] = pair;
    if (key.starts_with("consul-")) return true;  // Only Consul itself may write these.
    if (key.starts_with(bridge_names::kMark)) return false;
    const bool is_valid = !key.empty() && key.size() <= kLongestKey && value.size() <= kLongestValue &&
                          std::ranges::all_of(key, may_be_in_key);
    if ((is_valid || !is_from_cairn) && ++kept <= kMostPairs) return false;
    absl::StrAppend(left_out, left_out->empty() ? "" : ", ", QuotedInMessage(key));
    return true;
  });
  return pairs;
}

Health HealthOfCheck(const Fields& check) {
  const std::string status = TextIn(check, "Status"), id = TextIn(check, "CheckID");
  if (status == "passing") return Health::kPassing;
  if (status == "warning") return Health::kWarning;
  return id == "_node_maintenance" || id.starts_with("_service_maintenance:") ? Health::kDrained
                                                                              : Health::kFailing;
}

// From version 1.22 on, a service can have named ports. cairn's API has one port, so a copy gets the default.
void ReadNamedPorts(const Fields& service, Instance* instance) {
  for (const Fields& port : FieldIn(service, "Ports")) {
    if (instance->port == 0 && TextIn(port, "Default") == "true") instance->port = NumberIn(port, "Port");
  }
  for (const Fields& port : FieldIn(service, "Ports")) {
    if (NumberIn(port, "Port") != instance->port)
      absl::StrAppend(&instance->further_ports, instance->further_ports.empty() ? "" : ", ",
                      QuotedInMessage(TextIn(port, "Name")));
  }
}

}  // namespace

Instance ConsulInstanceOf(const Fields& entry, bool is_from_cairn) {
  const Fields &node = FieldIn(entry, "Node"), &service = FieldIn(entry, "Service");
  Instance instance{.node = TextIn(node, "Node"),
                    .service = TextIn(service, "Service"),
                    .id = TextIn(service, "ID"),
                    .address = TextIn(service, "Address"),
                    .port = NumberIn(service, "Port")};
  if (instance.address.empty()) instance.address = TextIn(node, "Address");
  ReadNamedPorts(service, &instance);
  if (instance.service == bridge_names::kService) instance.created = NumberIn(service, "CreateIndex");
  instance.metadata = FitForConsul(PairsIn(service, "Meta"), is_from_cairn, &instance.left_out);

  constexpr int64_t kHighestWeight = 65535;
  const Fields& weights = FieldIn(service, "Weights");
  Fields details = {{"Address", TextIn(node, "Address")},
                    {"NodeMeta", FitForConsul(PairsIn(node, "Meta"), is_from_cairn, &instance.left_out)}};
  details["Service"]["Weights"] = {
      {"Passing", std::clamp<int64_t>(NumberIn(weights, "Passing"), 1, kHighestWeight)},
      {"Warning", std::clamp<int64_t>(NumberIn(weights, "Warning"), 0, kHighestWeight)}};
  for (const Fields& tag : FieldIn(service, "Tags")) {
    // cairn refuses an empty tag.
    if (tag.is_string() && !tag.get_ref<const std::string&>().empty())
      details["Service"]["Tags"].push_back(tag);
  }
  if (const Fields& tagged = FieldIn(service, "TaggedAddresses"); !tagged.empty())
    details["Service"]["TaggedAddresses"] = tagged;
  if (const std::string socket = TextIn(service, "SocketPath"); !socket.empty())
    details["Service"]["SocketPath"] = socket;
  instance.details = TextOf(details);
  instance = Completed(std::move(instance));

  // For what a bridge has registered, only its own check counts. Others come from a drain or a maintenance.
  for (const Fields& check : FieldIn(entry, "Checks")) {
    const std::string id = TextIn(check, "CheckID");
    if (instance.is_original() || id == kCopyCheck + instance.id || id == "service:" + instance.id)
      instance.health = std::max(instance.health, HealthOfCheck(check));
  }
  return instance;
}

}  // namespace cairn::client::bridge
