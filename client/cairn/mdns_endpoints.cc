#include "client/cairn/mdns_endpoints.h"

#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/cairn/mdns_bridge.h"
#include "client/cairn/member_list.h"
#include "common/mdns/cluster_records.h"
#include "common/mdns/lookup.h"

namespace cairn::client {
namespace {

absl::Status NoMemberAnswers(const mdns::Found& found, const std::string& cluster) {
  if (!found.ok())
    return absl::UnavailableError(absl::StrCat("--discovery-mdns: ", found.status().message()));
  if (!mdns::ClientUrlsIn(*found, cluster, /*tls=*/false).empty()) {
    return absl::UnavailableError(
        absl::StrCat("the members of ", cluster,
                     " offer only http, and a login or a certificate needs TLS: give them "
                     "https in --listen-client-urls, or use --endpoints"));
  }
  return absl::UnavailableError(
      absl::StrCat("no member of ", cluster, " answers by multicast: they need --discovery-mdns ", cluster,
                   ", --listen-client-urls beyond loopback, and UDP port 5353 on this network"));
}

}  // namespace

absl::StatusOr<std::string> FindEndpointsByMulticast(const std::string& cluster, bool needs_tls,
                                                     const std::string& cache_dir) {
  if (const absl::Status valid = mdns::CheckNamePart(cluster); !valid.ok())
    return absl::InvalidArgumentError(absl::StrCat("--discovery-mdns: ", valid.message()));
  // Members of another cluster may answer first.
  const auto names_a_member = [&cluster](const std::set<mdns::Record>& records) {
    return !mdns::ClientUrlsIn(records, cluster, /*tls=*/true).empty() ||
           !mdns::ClientUrlsIn(records, cluster, /*tls=*/false).empty();
  };
  const mdns::Found found = mdns::LookUpAndWait({mdns::NameOfClientService(), server::DnsType::kPtr},
                                                {.is_enough = names_a_member});
  std::vector<server::Url> urls;
  if (found.ok()) urls = mdns::ClientUrlsIn(*found, cluster, /*tls=*/true);
  if (found.ok() && urls.empty() && !needs_tls) urls = mdns::ClientUrlsIn(*found, cluster, /*tls=*/false);
  urls = FoundOrLastMembers(std::move(urls), cache_dir, cluster, needs_tls);
  if (urls.empty()) return NoMemberAnswers(found, cluster);
  if (absl::Status started = StartMdnsBridge(cluster); !started.ok()) return started;
  return server::JoinUrls(urls);
}

}  // namespace cairn::client
