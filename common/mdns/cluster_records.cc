#include "common/mdns/cluster_records.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "common/mdns/lookup.h"
#include "common/mdns/responder.h"

namespace cairn::mdns {
namespace {

constexpr size_t kMostNameBytes = 31;
constexpr size_t kMostFieldBytes = 255;
constexpr size_t kMostClientUrls = 32;

std::string TextField(const std::string& field) { return static_cast<char>(field.size()) + field; }

}  // namespace

absl::Status CheckNamePart(const std::string& name) {
  if (!name.empty() && name.size() <= kMostNameBytes && name.front() != '-' && name.back() != '-' &&
      name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("\"", name, "\" is part of a host name in multicast DNS: use 1 to ", kMostNameBytes,
                   " lower-case letters, digits and inner hyphens"));
}

std::string HostOfMember(const std::string& member, const std::string& cluster) {
  return absl::StrCat(member, "-", cluster, ".local");
}

std::optional<std::string> MemberOfHost(const std::string& host, const std::string& cluster) {
  const std::string suffix = HostOfMember("", cluster);
  if (cluster.empty() || !host.ends_with(suffix)) return std::nullopt;
  std::string member = host.substr(0, host.size() - suffix.size());
  if (!CheckNamePart(member).ok()) return std::nullopt;
  return member;
}

std::string NameOfMember(const std::string& member, const std::string& cluster) {
  return server::DnsNameData({absl::StrCat(member, "-", cluster), "local"});
}

std::string NameOfClientService() { return server::DnsNameData({"_cairn", "_tcp", "local"}); }

std::set<Record> ClientPortRecords(const std::string& member, const std::string& cluster, uint16_t port,
                                   bool tls, const std::vector<std::string>& all_members) {
  const std::string label = absl::StrCat(member, "-", cluster);
  const std::string instance = server::DnsNameData({label, "_cairn", "_tcp", "local"});
  std::string members = "members=";
  for (const std::string& name : all_members) {
    const std::string item = members.back() == '=' ? name : "," + name;
    if (members.size() + item.size() <= kMostFieldBytes) members += item;
  }
  const std::string text = TextField("cluster=" + cluster) + TextField("name=" + member) +
                           TextField(tls ? "scheme=https" : "scheme=http") + TextField(members);
  return {{NameOfServiceList(), DnsType::kPtr, NameOfClientService()},
          {NameOfClientService(), DnsType::kPtr, instance},
          {instance, DnsType::kTxt, text},
          {instance, DnsType::kSrv, server::DnsSrvData(0, 0, port, {label, "local"})}};
}

std::vector<server::Url> ClientUrlsIn(const std::set<Record>& records, const std::string& cluster, bool tls) {
  std::vector<server::Url> urls;
  // The host is never taken from an answer. A stranger could name a host for which it has a certificate.
  const auto add = [&](const std::string& member, uint16_t port) {
    const server::Url url{HostOfMember(member, cluster), port, tls};
    if (CheckNamePart(member).ok() && port != 0 && urls.size() < kMostClientUrls &&
        std::ranges::count(urls, url) == 0)
      urls.push_back(url);
  };
  std::set<std::string> answered;
  std::map<std::string, uint16_t> named;
  for (Instance& instance : InstancesOf(records, NameOfClientService())) {
    if (instance.text["cluster"] != cluster || instance.text["scheme"] != (tls ? "https" : "http")) continue;
    add(instance.text["name"], instance.port);
    answered.insert(instance.text["name"]);
    for (const absl::string_view member : absl::StrSplit(instance.text["members"], ','))
      named.emplace(member, instance.port);
  }
  for (const auto& [member, port] : named) {
    if (!answered.contains(member)) add(member, port);
  }
  return urls;
}

}  // namespace cairn::mdns
