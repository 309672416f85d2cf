#include "server/services/config/fetcher_sum.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/services/config/limits.h"
#include "storage/tables/config/limits.h"

namespace cairn::server {

namespace {

using internal::ConfigFetcher;

bool IsUnseen(const ConfigFetcher& each) {
  return each.state() == ConfigFetcher::UNSEEN || each.state() == ConfigFetcher::FORGOTTEN;
}
bool IsAwaited(const ConfigFetcher& each) {
  return each.state() == ConfigFetcher::BEHIND && each.is_selected() && each.has_instance();
}

}  // namespace

void FetcherSum::Add(const internal::ConfigTotals& totals) {
  for (const auto* list : {&totals.fetchers(), &totals.progress().fetchers()}) {
    for (const ConfigFetcher& fetcher : *list) {
      ConfigFetcher& known = by_hash_.try_emplace(fetcher.hash(), fetcher).first->second;
      const bool is_person = known.is_person() && fetcher.is_person();
      const ConfigFetcher::State state = std::max(known.state(), fetcher.state());
      // Only the first entry of the highest state counts the address.
      const ConfigFetcher counted = fetcher.state() > known.state() ? fetcher : known;
      known.MergeFrom(fetcher);
      known.clear_counts();
      if (counted.has_counts()) *known.mutable_counts() = counted.counts();
      known.set_is_person(is_person);
      known.set_state(state);
    }
  }
}

void FetcherSum::Remember(internal::ConfigRolloutProgress* progress) const {
  progress->clear_fetchers();
  for (const auto& [hash, each] : by_hash_) {
    if (!IsUnseen(each) && each.state() != ConfigFetcher::JUDGED) continue;
    if (static_cast<size_t>(progress->fetchers_size()) == config_limits::kGoneNamed) return;
    ConfigFetcher& kept = *progress->add_fetchers() = each;
    kept.set_state(ConfigFetcher::FORGOTTEN);
    kept.clear_counts();
  }
}

bool FetcherSum::empty() const {
  return std::ranges::all_of(by_hash_,
                             [](const auto& entry) { return entry.second.state() == ConfigFetcher::LEFT; });
}

bool FetcherSum::HasInstance() const {
  return std::ranges::any_of(by_hash_, [](const auto& entry) { return entry.second.has_instance(); });
}

bool FetcherSum::HasApplications() const {
  return std::ranges::any_of(by_hash_, [](const auto& entry) { return !entry.second.is_person(); });
}

uint32_t FetcherSum::Awaited() const {
  return static_cast<uint32_t>(
      std::ranges::count_if(by_hash_, [](const auto& entry) { return IsAwaited(entry.second); }));
}

v1::RolloutFetchers FetcherSum::Shown() const {
  v1::RolloutFetchers shown;
  std::set<std::pair<bool, std::string>> addresses;
  for (const auto& [hash, each] : by_hash_) {
    if (each.state() == ConfigFetcher::LEFT) continue;
    const bool is_unseen = IsUnseen(each);
    shown.set_behind(shown.behind() + (each.state() == ConfigFetcher::BEHIND));
    shown.set_judged(shown.judged() + (each.state() == ConfigFetcher::JUDGED));
    shown.set_unseen(shown.unseen() + is_unseen);
    if (!each.address().empty()) addresses.emplace(!is_unseen, each.address());
  }
  for (const auto& [comes_later, address] : addresses) {
    if (static_cast<size_t>(shown.addresses_size()) < storage::config_limits::kIdsKept)
      shown.add_addresses(address);
  }
  return shown;
}

std::string FetcherSum::Warning(const v1::RolloutGuard& guard) const {
  const v1::RolloutFetchers shown = Shown();
  const auto named = static_cast<size_t>(shown.addresses_size());
  const std::string names = absl::StrCat(" (", absl::StrJoin(shown.addresses(), ", "),
                                         named < by_hash_.size() ? " and others)" : ")");
  const auto judged =
      std::ranges::count_if(by_hash_, [](const auto& entry) { return entry.second.has_instance(); });
  return absl::StrCat(
      "Spring clients at ", by_hash_.size(), by_hash_.size() == 1 ? " address" : " addresses",
      named == 0 ? "" : names, " get the release only when they start or refresh, and report nothing. ",
      guard.service().empty()
          ? "The guard cannot see them: name their service with --service, or use cairn's Spring Boot starter"
          : absl::StrCat("The guard judges the ", judged, " of them with exactly one instance of ",
                         guard.service(), " at their address"));
}

std::string FetcherSum::MissingEvidence(uint32_t canaries) const {
  uint32_t unseen = 0, people = 0;
  const uint32_t awaited = Awaited();
  for (const auto& [hash, each] : by_hash_) {
    if (IsUnseen(each)) ++(each.is_person() && !each.has_instance() ? people : unseen);
  }
  // A look with curl must not hold a step. Scripts use curl too, so it counts unless the canaries outnumber
  // it.
  if (people >= canaries) unseen += people;
  if (unseen * 10 > canaries + unseen) {
    return absl::StrCat(
        "the guard cannot see how ", unseen, " of ", canaries + unseen,
        " clients fare, because they only fetch through Spring's API: check them, and then promote or abort");
  }
  if (awaited * 10 > canaries + awaited)
    return absl::StrCat(awaited, " of ", canaries + awaited,
                        " selected clients have not fetched the release yet: refresh or restart them");
  return "";
}

}  // namespace cairn::server
