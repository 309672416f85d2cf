#include "server/settings/mdns_settings.h"

#include <algorithm>
#include <set>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "common/mdns/cluster_records.h"

namespace cairn::server {
namespace {

constexpr uint16_t kUsualPeerPort = 2380;

// Anybody on the link can answer for a name, so only certificates keep strangers out.
void CheckPeerCertificates(Converter* in, const Options& options) {
  if (in->Text("peer-cert-file").empty() || in->Text("peer-trusted-ca-file").empty()) {
    in->Fail("discovery-mdns",
             absl::StrCat("needs --peer-cert-file, --peer-key-file and --peer-trusted-ca-file, even with "
                          "--insecure-listen, because anybody can answer a multicast: run cairn cert init, "
                          "and cairn cert issue ",
                          options.name, " --host ", mdns::HostOfMember(options.name, options.mdns_cluster)));
  }
  for (const Url& url : options.listen_peer_urls) {
    if (url.tls && !url.IsLoopback()) continue;
    in->Fail("listen-peer-urls",
             absl::StrCat(url.ToString(),
                          ": --discovery-mdns needs https and an address that other machines "
                          "reach: remove this setting, or use https://0.0.0.0:",
                          kUsualPeerPort));
  }
}

std::set<std::string> ReadMemberNames(Converter* in) {
  std::set<std::string> names;
  const std::string text = in->Text("discovery-names");
  if (text.empty())
    in->Fail("discovery-mdns", "needs the names of all members, as in --discovery-names m1,m2,m3");
  for (const absl::string_view part : absl::StrSplit(text, ',')) {
    const std::string name(absl::StripAsciiWhitespace(part));
    if (const absl::Status valid = mdns::CheckNamePart(name); !valid.ok())
      in->Fail("discovery-names", std::string(valid.message()));
    if (!names.insert(name).second) in->Fail("discovery-names", absl::StrCat("has \"", name, "\" twice"));
  }
  if (names.size() > kMaxMembers)
    in->Fail("discovery-names",
             absl::StrCat("a cluster has up to ", kMaxMembers, " members; three or five are usual"));
  return names;
}

// Clients use the name too, because the certificate has it and the address may change.
void AdvertiseNameToClients(Options* options) {
  std::vector<Url> named;
  for (Url url : options->advertise_client_urls) {
    if (url.IsLoopback()) continue;
    url.host = mdns::HostOfMember(options->name, options->mdns_cluster);
    if (std::ranges::count(named, url) == 0) named.push_back(url);
  }
  if (!named.empty()) options->advertise_client_urls = named;
}

}  // namespace

std::vector<Url> ReadPeerListeners(Converter* in) {
  if (in->IsSet("listen-peer-urls") || in->Text("discovery-mdns").empty())
    return in->Urls("listen-peer-urls");
  return {{"0.0.0.0", kUsualPeerPort, /*tls=*/true}};
}

void ReadMdnsDiscovery(Converter* in, StartRequest* request) {
  Options& options = request->options;
  options.mdns_cluster = in->Text("discovery-mdns");
  if (options.mdns_cluster.empty()) {
    // Without the cluster's name, each machine would found a cluster of its own.
    if (!in->Text("discovery-names").empty()) in->Fail("discovery-names", "needs --discovery-mdns CLUSTER");
    return;
  }
  for (const char* setting : {"discovery-mdns", "name"}) {
    if (const absl::Status valid = mdns::CheckNamePart(in->Text(setting)); !valid.ok())
      in->Fail(setting, std::string(valid.message()));
  }
  if (!in->Text("discovery-srv").empty())
    in->Fail("discovery-mdns", "excludes --discovery-srv: remove one of them");
  CheckPeerCertificates(in, options);
  if (!in->status().ok()) return;
  // Every member must compute the same URLs, so all have the same port.
  const auto urls_of = [&options](const std::string& name) {
    return std::vector<Url>{{mdns::HostOfMember(name, options.mdns_cluster),
                             options.listen_peer_urls.front().port, /*tls=*/true}};
  };
  if (in->IsSet("initial-advertise-peer-urls") &&
      options.initial_advertise_peer_urls != urls_of(options.name)) {
    in->Fail("initial-advertise-peer-urls",
             absl::StrCat("with --discovery-mdns it is ", JoinUrls(urls_of(options.name)),
                          ": remove this setting"));
  }
  options.initial_advertise_peer_urls = urls_of(options.name);
  if (!in->IsSet("advertise-client-urls")) AdvertiseNameToClients(&options);
  if (in->IsSet("initial-cluster")) {
    // `cairn member add` prints such a list for a member that joins.
    if (!options.join_existing) in->Fail("discovery-mdns", "excludes --initial-cluster: remove one of them");
    return;
  }
  std::set<std::string> names = ReadMemberNames(in);
  if (options.join_existing) names.insert(options.name);
  options.initial_cluster.clear();
  for (const std::string& name : names) options.initial_cluster.push_back({name, urls_of(name)});
}

}  // namespace cairn::server
