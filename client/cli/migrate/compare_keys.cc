// Compares the keys of two clusters page by page, each at its revision from the start of the comparison.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/migrate/comparison.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

constexpr int64_t kFirstPageKeys = 8;
constexpr int64_t kMaxPageKeys = 2000;
constexpr size_t kTargetPageBytes = 4 << 20;

// Reads at most `*limit` keys. If large values make that fail, it lowers the limit and reads again.
absl::StatusOr<etcdserverpb::RangeResponse> ReadKeyPage(ComparedCluster* cluster, const KeyRange& range,
                                                        int64_t* limit) {
  etcdserverpb::RangeRequest request;
  request.set_key(range.key);
  request.set_range_end(range.end);
  request.set_revision(cluster->revision);
  request.set_limit(*limit);
  absl::StatusOr<etcdserverpb::RangeResponse> page = cluster->client.Range(request);
  if (page.ok()) return page;
  const bool may_be_too_large =
      absl::IsDeadlineExceeded(page.status()) || absl::IsResourceExhausted(page.status());
  if (!may_be_too_large || *limit <= kFirstPageKeys) return cluster->Answered(page.status());
  *limit = kFirstPageKeys;
  return ReadKeyPage(cluster, range, limit);
}

// The limit doubles while the pages stay small.
int64_t NextPageKeys(int64_t limit, size_t page_bytes) {
  if (page_bytes > kTargetPageBytes) return std::max<int64_t>(limit / 2, 1);
  return page_bytes > kTargetPageBytes / 2 ? limit : std::min(limit * 2, kMaxPageKeys);
}

bool EndsEarly(const etcdserverpb::RangeResponse& page) { return page.more() && !page.kvs().empty(); }

std::string KeyAfterPage(const etcdserverpb::RangeResponse& page) {
  return page.kvs().rbegin()->key() + '\0';
}

// The text never shows a value, because values can be secrets.
void ComparePair(const mvccpb::KeyValue& source, const mvccpb::KeyValue& target, Comparison* comparison) {
  std::vector<std::string> parts;
  const auto compare = [&parts](const char* field, int64_t of_source, int64_t of_target) {
    if (of_source != of_target)
      parts.push_back(absl::StrCat(field, " ", of_source, " in the source, ", of_target, " in the target"));
  };
  if (source.value() != target.value()) parts.emplace_back("the values differ");
  compare("create revision", source.create_revision(), target.create_revision());
  compare("mod revision", source.mod_revision(), target.mod_revision());
  compare("version", source.version(), target.version());
  if (source.lease() != target.lease()) {
    const auto shown = [](int64_t lease) {
      return lease == 0 ? std::string("none") : FormatId(static_cast<uint64_t>(lease));
    };
    parts.push_back(absl::StrCat("lease ", shown(source.lease()), " in the source, ", shown(target.lease()),
                                 " in the target"));
  }
  if (!parts.empty()) comparison->Add({"key", source.key(), absl::StrJoin(parts, "; ")});
}

void AddMissingPair(const mvccpb::KeyValue& pair, const ComparedCluster& lacking, Comparison* comparison) {
  if (pair.lease() == 0) return comparison->AddMissing("key", pair.key(), lacking);
  comparison->Add({"key", pair.key(),
                   absl::StrCat("missing in the ", lacking.name, ", where its lease ",
                                FormatId(static_cast<uint64_t>(pair.lease())), " may have expired")});
}

// Both pages cover the same range.
void CompareKeyPages(const etcdserverpb::RangeResponse& source, const etcdserverpb::RangeResponse& target,
                     Comparison* comparison) {
  auto other = target.kvs().begin();
  const auto end = target.kvs().end();
  for (const mvccpb::KeyValue& pair : source.kvs()) {
    for (; other != end && other->key() < pair.key(); ++other)
      AddMissingPair(*other, comparison->source, comparison);
    if (other == end || other->key() != pair.key()) {
      AddMissingPair(pair, comparison->target, comparison);
      continue;
    }
    ComparePair(pair, *other, comparison);
    ++other;
  }
  for (; other != end; ++other) AddMissingPair(*other, comparison->source, comparison);
}

}  // namespace

absl::Status CompareClusterKeys(Comparison* comparison, Progress& progress) {
  // etcd walks the whole range to count it, whatever the limit. So cairn's page is read first, and gives
  // etcd's range a near end.
  const bool is_target_first = !absl::IsUnimplemented(comparison->target.client.GetIntegrity().status());
  ComparedCluster* const first_cluster = is_target_first ? &comparison->target : &comparison->source;
  ComparedCluster* const second_cluster = is_target_first ? &comparison->source : &comparison->target;
  const std::string unbounded(1, '\0');
  int64_t limit = kFirstPageKeys;
  int64_t compared = 0;
  for (KeyRange range{unbounded, unbounded};; range = {range.end, unbounded}) {
    progress.Text(absl::StrCat("comparing keys: ", compared, " of ", comparison->source.keys));
    auto first = ReadKeyPage(first_cluster, range, &limit);
    if (!first.ok()) return first.status();
    if (EndsEarly(*first)) range.end = KeyAfterPage(*first);
    const auto second = ReadKeyPage(second_cluster, range, &limit);
    if (!second.ok()) return second.status();
    limit = NextPageKeys(limit, std::max(first->ByteSizeLong(), second->ByteSizeLong()));
    if (EndsEarly(*second)) {
      range.end = KeyAfterPage(*second);
      while (!first->kvs().empty() && first->kvs().rbegin()->key() >= range.end)
        first->mutable_kvs()->RemoveLast();
    }
    const etcdserverpb::RangeResponse& source = is_target_first ? *second : *first;
    CompareKeyPages(source, is_target_first ? *first : *second, comparison);
    if (range.end == unbounded) return absl::OkStatus();
    compared += source.kvs_size();
  }
}

}  // namespace cairn::client
