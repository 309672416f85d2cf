#include "client/cli/migrate/comparison.h"

#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/terminal/text.h"
#include "proto/errors.h"

namespace cairn::client {
namespace {

absl::Status ReadStart(ComparedCluster* cluster) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  request.set_count_only(true);
  const absl::StatusOr<etcdserverpb::RangeResponse> response = cluster->client.Range(request);
  if (!response.ok()) return cluster->Answered(response.status());
  cluster->id = response->header().cluster_id();
  cluster->revision = response->header().revision();
  cluster->keys = response->count();
  return absl::OkStatus();
}

// Reports a write since the start as the first difference, because it may explain the others.
absl::Status CheckUnchanged(ComparedCluster* cluster, Comparison* comparison) {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  const absl::StatusOr<etcdserverpb::RangeResponse> response = cluster->client.Range(request);
  if (!response.ok()) return cluster->Answered(response.status());
  const int64_t revision = response->header().revision();
  if (revision == cluster->revision) return absl::OkStatus();
  std::vector<ClusterDifference>& differences = comparison->differences;
  differences.insert(differences.begin(),
                     ClusterDifference{"writer", "",
                                       absl::StrCat("the ", cluster->name, " went from revision ",
                                                    cluster->revision, " to ", revision,
                                                    " during the comparison, so a writer still runs or a "
                                                    "lease has expired (etcdctl watch --prefix '' --rev ",
                                                    cluster->revision + 1, " shows the keys)")});
  if (differences.size() > Comparison::kNamedDifferences) differences.pop_back();
  ++comparison->difference_count;
  return absl::OkStatus();
}

absl::Status CompareContents(Comparison* comparison, Progress& progress) {
  if (absl::Status status = CompareClusterKeys(comparison, progress); !status.ok()) return status;
  // Clients that have seen the source's revision would wait for the target to reach it.
  if (comparison->target.revision < comparison->source.revision) {
    comparison->Add({"revision", "",
                     absl::StrCat("the source is at ", comparison->source.revision,
                                  ", and the target only at ", comparison->target.revision)});
  }
  if (absl::Status status = CompareClusterLeases(comparison, progress); !status.ok()) return status;
  return CompareClusterAccess(comparison, progress);
}

}  // namespace

void Comparison::Add(ClusterDifference difference) {
  ++difference_count;
  if (differences.size() < kNamedDifferences) differences.push_back(std::move(difference));
}

void Comparison::AddMissing(std::string kind, std::string name, const ComparedCluster& lacking) {
  Add({std::move(kind), std::move(name), absl::StrCat("missing in the ", lacking.name)});
}

void Comparison::AddDifferences(const std::string& kind, const Descriptions& of_source,
                                const Descriptions& of_target) {
  for (const auto& [name, description] : of_source) {
    const auto other = of_target.find(name);
    if (other == of_target.end()) {
      AddMissing(kind, name, target);
    } else if (other->second != description) {
      Add({kind, name, absl::StrCat("the source has ", description, ", and the target has ", other->second)});
    }
  }
  for (const auto& [name, description] : of_target) {
    if (!of_source.contains(name)) AddMissing(kind, name, source);
  }
}

absl::Status CompareClusters(Comparison* comparison, Progress& progress) {
  for (ComparedCluster* cluster : {&comparison->source, &comparison->target}) {
    if (absl::Status status = ReadStart(cluster); !status.ok()) return status;
  }
  if (comparison->source.id == comparison->target.id) {
    return absl::InvalidArgumentError(
        absl::StrCat("--from and --endpoints both name cluster ", FormatId(comparison->source.id),
                     ": name the old cluster with --from, and the new one with --endpoints"));
  }
  absl::Status compared = CompareContents(comparison, progress);
  // Only a cluster that has taken writes can compact the revision that was its newest. The check below names
  // it.
  const bool is_compacted = std::string(compared.message()) == InfoOf(ClientError::kCompacted).text;
  if (!compared.ok() && !is_compacted) return compared;
  for (ComparedCluster* cluster : {&comparison->target, &comparison->source}) {
    if (absl::Status status = CheckUnchanged(cluster, comparison); !status.ok()) return status;
  }
  return comparison->difference_count == 0 ? compared : absl::OkStatus();
}

}  // namespace cairn::client
