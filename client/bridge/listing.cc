#include "client/bridge/listing.h"

#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "common/names/bridge.h"

namespace cairn::client::bridge {

// A weaker hash would let the owner of one service choose an id that collides with another service's copy.
std::string HashOf(const std::vector<std::string>& parts) {
  constexpr size_t kKeptBytes = 12;
  std::string text;
  for (const std::string& part : parts) absl::StrAppend(&text, part.size(), ":", part);
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash = {};
  EVP_Digest(text.data(), text.size(), hash.data(), nullptr, EVP_sha256(), nullptr);
  return absl::BytesToHexString(std::string(hash.begin(), hash.begin() + kKeptBytes));
}

Instance Completed(Instance instance) {
  if (const auto mark = instance.metadata.find(bridge_names::kMark);
      mark != instance.metadata.end() && !mark->second.empty()) {
    instance.mark = mark->second;
    instance.digest = instance.metadata[kDigestKey];
    // Nobody reads the rest of a copy, and half of all instances are copies.
    std::string().swap(instance.details);
    if (instance.id.starts_with(kCopyPrefix)) instance.metadata.clear();
    return instance;
  }
  instance.copy_id = kCopyPrefix + HashOf({instance.node, instance.service, instance.id});
  std::vector<std::string> parts = {instance.address, std::to_string(instance.port), instance.details};
  for (const auto& [key, value] : instance.metadata) parts.insert(parts.end(), {key, value});
  instance.digest = HashOf(parts);
  return instance;
}

Instance CopyOf(const Instance& original, const std::string& bridge) {
  Instance copy = original;
  if (!copy.node.empty()) copy.node.insert(0, kCopyPrefix);
  copy.id = std::exchange(copy.copy_id, "");
  copy.health = std::min(copy.health, Health::kFailing);
  copy.mark = bridge;
  copy.metadata[bridge_names::kMark] = bridge;
  copy.metadata[kDigestKey] = copy.digest;
  return copy;
}

Program ProgramOf(const Instance& instance) {
  return {absl::AsciiStrToLower(instance.service), instance.address, instance.port};
}

Listing ListingOf(std::vector<Instance> instances) {
  std::map<std::string, std::vector<Instance>> by_name;
  for (Instance& instance : instances)
    by_name[absl::AsciiStrToLower(instance.service)].push_back(std::move(instance));
  Listing listing;
  for (auto& [name, of_service] : by_name)
    listing.services[name] = std::make_shared<const std::vector<Instance>>(std::move(of_service));
  return listing;
}

void AddChangedServices(const Listing& before, const Listing& after, std::set<std::string>* names) {
  auto old = before.services.begin();
  for (const auto& [name, instances] : after.services) {
    // Equal objects have equal names, which spares most comparisons of names.
    for (; old != before.services.end() && old->second != instances && old->first <= name; ++old)
      names->insert(old->first);
    if (old != before.services.end() && old->second == instances) {
      ++old;
    } else {
      names->insert(name);
    }
  }
  for (; old != before.services.end(); ++old) names->insert(old->first);
}

Listing PartOf(const Listing& listing, const std::set<std::string>& names) {
  Listing part;
  for (const std::string& name : names) {
    if (const auto found = listing.services.find(name); found != listing.services.end())
      part.services.insert(*found);
  }
  return part;
}

std::vector<std::string> UnseenIn(const Listing& listing, const Selection& selection) {
  std::vector<std::string> reasons;
  for (const auto& [name, reason] : listing.unseen) {
    if (name.empty() || selection.has(name)) reasons.push_back(reason);
  }
  return reasons;
}

}  // namespace cairn::client::bridge
