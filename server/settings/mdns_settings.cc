#include "server/settings/mdns_settings.h"

#include <set>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "common/mdns/cluster_records.h"
#include "server/settings/named_members.h"

namespace cairn::server {
namespace {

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

}  // namespace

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
  AdvertiseHost(in, "discovery-mdns", mdns::HostOfMember(options.name, options.mdns_cluster), &options);
  if (!in->status().ok()) return;
  if (in->IsSet("initial-cluster")) {
    // `cairn member add` prints such a list for a member that joins.
    if (!options.join_existing) in->Fail("discovery-mdns", "excludes --initial-cluster: remove one of them");
    return;
  }
  std::set<std::string> names = ReadMemberNames(in);
  if (options.join_existing) names.insert(options.name);
  options.initial_cluster.clear();
  // Every member must compute the same URLs, so all have the same port.
  Url url = options.initial_advertise_peer_urls.front();
  for (const std::string& name : names) {
    url.host = mdns::HostOfMember(name, options.mdns_cluster);
    options.initial_cluster.push_back({name, {url}});
  }
}

}  // namespace cairn::server
