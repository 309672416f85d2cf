#include "client/cairn/mdns_endpoints.h"

#include <algorithm>
#include <filesystem>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "client/cairn/mdns_bridge.h"
#include "client/snapshot_envelope.h"
#include "common/mdns/cluster_records.h"
#include "common/mdns/lookup.h"

namespace cairn::client {
namespace {

constexpr SnapshotFormat kMemberListFormat{"CAIRNMDN", 1, "list of members"};

// Returns an empty list if the file is missing or damaged.
std::vector<server::Url> ReadMemberList(const std::string& path, const std::string& cluster) {
  const absl::StatusOr<SnapshotEnvelope> file = ReadSnapshotEnvelope(path, kMemberListFormat, cluster);
  return server::ParseUrls(file.ok() ? file->content : "").value_or(std::vector<server::Url>());
}

// A command works without the file, so errors are ignored.
void WriteMemberList(const std::filesystem::path& path, const std::string& cluster,
                     const std::vector<server::Url>& urls) {
  std::error_code ignored;
  std::filesystem::create_directories(path.parent_path(), ignored);
  WriteSnapshotEnvelope(path, kMemberListFormat, {absl::Now(), cluster, server::JoinUrls(urls)})
      .IgnoreError();
}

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
  const mdns::Found found = mdns::LookUpAndWait({mdns::NameOfClientService(), server::DnsType::kPtr});
  std::vector<server::Url> urls;
  if (found.ok()) urls = mdns::ClientUrlsIn(*found, cluster, /*tls=*/true);
  if (found.ok() && urls.empty() && !needs_tls) urls = mdns::ClientUrlsIn(*found, cluster, /*tls=*/false);
  if (!cache_dir.empty()) {
    const std::string path = absl::StrCat(cache_dir, "/", cluster, ".members");
    std::vector<server::Url> known = ReadMemberList(path, cluster);
    if (urls.empty()) {
      std::erase_if(known, [needs_tls](const server::Url& url) { return needs_tls && !url.tls; });
      urls = std::move(known);
    } else if (!std::ranges::is_permutation(urls, known)) {
      WriteMemberList(path, cluster, urls);
    }
  }
  if (urls.empty()) return NoMemberAnswers(found, cluster);
  if (absl::Status started = StartMdnsBridge(cluster); !started.ok()) return started;
  return server::JoinUrls(urls);
}

}  // namespace cairn::client
