#include "server/core/member_set/set_rivals.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "common/format_id.h"
#include "server/core/member_set/set_rules.h"

namespace cairn::server {
namespace {

size_t VotersIn(const internal::SetAnswer& table) {
  return static_cast<size_t>(std::ranges::count_if(table.members(), &internal::SetMember::votes));
}

// A set that is founded again gets the same ids. A table that is only old must not count as another history.
bool IsUnknownTo(const internal::SetAnswer& one, const internal::SetAnswer& other) {
  const internal::SetMember* own_row = RowOf(one, one.member_id());
  if (own_row == nullptr || other.members().empty()) return false;
  const internal::SetMember* row = RowOf(other, one.member_id());
  if (row == nullptr || row->removed()) return own_row->votes() && VotersIn(one) == 1;
  return row->incarnation() != 0 && own_row->incarnation() != 0 &&
         row->incarnation() != own_row->incarnation();
}

bool AreApart(const internal::SetAnswer& one, const internal::SetAnswer& other) {
  return one.cluster_id() != other.cluster_id() || IsUnknownTo(one, other) || IsUnknownTo(other, one);
}

bool HasQuorumIn(const KnownAnswers& answers, const internal::SetAnswer& table) {
  const auto votes = [&table](const auto& each) {
    const internal::SetMember* row = RowOf(table, each.second.member_id());
    return row != nullptr && row->votes();
  };
  return 2 * static_cast<size_t>(std::ranges::count_if(answers, votes)) > VotersIn(table);
}

std::string AdviceOnRival(const MemberSet& set, uint64_t id, const KnownAnswers& answers, bool wins) {
  std::vector<std::string> names;
  for (const auto& [number, answer] : answers) names.push_back(set.NameOf(number));
  const std::string who = absl::StrJoin(names, ", ");
  const std::string start = absl::StrCat("two clusters run in this set, and ", FormatId(id), " is on ", who);
  if (!wins) return absl::StrCat(start, ": it is the smaller one, so the log there says what to do");
  return absl::StrCat(
      start,
      ", so this member serves nothing: to keep that cluster, stop this member and empty its data "
      "directory; to keep this member's data, empty those of ",
      who);
}

}  // namespace

std::optional<Rival> FindRival(const MemberSet& set, const internal::SetAnswer& own,
                               const KnownAnswers& known) {
  std::map<uint64_t, KnownAnswers> clusters;
  for (const auto& [number, answer] : known) {
    if (number != set.own && !answer.members().empty() && AreApart(own, answer))
      clusters[answer.cluster_id()][number] = answer;
  }
  std::optional<Rival> rival;
  for (const auto& [id, answers] : clusters) {
    const internal::SetAnswer& table = std::ranges::max_element(answers, {}, [](const auto& each) {
                                         return each.second.applied_index();
                                       })->second;
    if (!HasQuorumIn(answers, table)) continue;
    const bool wins = std::pair(VotersIn(table), id) > std::pair(VotersIn(own), own.cluster_id());
    if (wins || !rival) rival = Rival{wins, AdviceOnRival(set, id, answers, wins)};
  }
  return rival;
}

uint64_t ClusterTakingOver(const KnownAnswers& known) {
  const auto found = std::ranges::find_if(known, [](const auto& each) { return each.second.takes_over(); });
  return found == known.end() ? 0 : found->second.cluster_id();
}

}  // namespace cairn::server
