#include "server/api/consul/keys/doubled_slashes.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::server {

void FindKeySpelling(const ConsulStoreOptions& options, const Caller& caller, const HttpRequest& request,
                     absl::AnyInvocable<void(KeySpelling)> done) {
  const bool single = !HasQuery(request, "recurse") && !HasQuery(request, "keys");
  const storage::ScanScope asked{.prefix = request.below, .single = single, .values = false};
  const storage::ScanScope merged{.prefix = MergedKeyOf(request), .single = single, .values = false};
  const auto may_read = [&](const storage::ScanScope& scope) {
    using enum storage::Need::Kind;
    return options.kernel->Allows(caller, {single ? kRead : kReadPrefix, scope.prefix});
  };
  if (!may_read(merged) || (single && merged.prefix.empty())) return done(KeySpelling::kAsked);
  if (!may_read(asked)) return done(KeySpelling::kOnlyMergedReadable);
  // The request's own read or write reports a failure of the barrier or of the scan.
  auto scan = [kernel = options.kernel, caller, asked, merged, done = std::move(done)](const auto&) mutable {
    const auto found = std::make_shared<KeySpelling>(KeySpelling::kNeither);
    kernel->Scan(
        caller, {asked, merged},
        [found, asked](storage::Space, std::string_view key, const storage::TableValue& value) {
          if (value.version == 0) return true;
          *found = key.starts_with(asked.prefix) ? KeySpelling::kAsked : KeySpelling::kMerged;
          return false;
        },
        [found, done = std::move(done)](storage::Result&&) mutable { done(*found); });
  };
  cairn::v1::ReadOptions read;
  read.set_stale(HasQuery(request, "stale") || options.leader_is_lost());
  options.registry->Barrier(caller, read, std::move(scan));
}

StoreReads::RenderRows ShowOneSpelling(StoreReads::RenderRows show) {
  return [show = std::move(show)](const HttpRequest& request, const std::vector<ConsulRow>& rows) {
    HttpRequest shown = request;
    const auto is_shown = [&shown](const ConsulRow& row) {
      return row.space == storage::Space::kEtcd && row.key.starts_with(shown.below);
    };
    if (std::ranges::none_of(rows, is_shown)) shown.below = MergedKeyOf(request);
    // The prefix "a/" includes "a//", so a key can have two rows.
    std::set<std::string_view> seen;
    std::vector<ConsulRow> kept;
    for (const ConsulRow& row : rows) {
      if (row.space != storage::Space::kEtcd || (is_shown(row) && seen.insert(row.key).second))
        kept.push_back(row);
    }
    return show(shown, kept);
  };
}

}  // namespace cairn::server
