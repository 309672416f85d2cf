// Compares the ids and the granted TTLs of two clusters' leases. The remaining times differ by nature.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <future>
#include <span>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/cli/migrate/comparison.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

// Each lease takes a call to the leader, so several threads ask at once.
constexpr size_t kLeaseThreads = 16;
constexpr size_t kLeasesPerThread = 64;

absl::StatusOr<Comparison::Descriptions> DescribeSomeLeases(Client* client, std::span<const int64_t> ids) {
  Comparison::Descriptions leases;
  for (const int64_t id : ids) {
    const auto lease = client->LeaseTimeToLive(id, /*with_keys=*/false);
    if (!lease.ok()) return lease.status();
    if (lease->grantedttl() == 0) continue;  // The lease has ended since the list was made.
    leases[FormatId(static_cast<uint64_t>(id))] = absl::StrCat("a TTL of ", lease->grantedttl(), " s");
  }
  return leases;
}

absl::StatusOr<Comparison::Descriptions> DescribeLeases(ComparedCluster* cluster, Progress& progress) {
  const auto listed = cluster->client.LeaseLeases();
  if (!listed.ok()) return cluster->Answered(listed.status());
  std::vector<int64_t> ids;
  ids.reserve(listed->leases().size());
  for (const auto& lease : listed->leases()) ids.push_back(lease.id());
  Comparison::Descriptions leases;
  for (std::span<const int64_t> rest = ids; !rest.empty();) {
    progress.Text(absl::StrCat("reading the ", cluster->name, "'s leases: ", ids.size() - rest.size(), " of ",
                               ids.size()));
    std::vector<std::future<absl::StatusOr<Comparison::Descriptions>>> parts;
    while (!rest.empty() && parts.size() < kLeaseThreads) {
      const size_t count = std::min(rest.size(), kLeasesPerThread);
      parts.push_back(
          std::async(std::launch::async, DescribeSomeLeases, &cluster->client, rest.first(count)));
      rest = rest.subspan(count);
    }
    for (auto& part : parts) {
      absl::StatusOr<Comparison::Descriptions> some = part.get();
      if (!some.ok()) return cluster->Answered(some.status());
      leases.merge(*some);
    }
  }
  cluster->leases = leases.size();
  return leases;
}

}  // namespace

absl::Status CompareClusterLeases(Comparison* comparison, Progress& progress) {
  const auto source = DescribeLeases(&comparison->source, progress);
  if (!source.ok()) return source.status();
  const auto target = DescribeLeases(&comparison->target, progress);
  if (!target.ok()) return target.status();
  comparison->AddDifferences("lease", *source, *target);
  return absl::OkStatus();
}

}  // namespace cairn::client
