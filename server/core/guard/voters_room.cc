#include "server/core/guard/voters_room.h"

#include <algorithm>
#include <sstream>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::server {

VotersRoom::VotersRoom(MemberKernel& kernel, MemberQueries& queries, std::function<MostHistory()> own)
    : kernel_(kernel), queries_(queries) {
  queries_.SetHandler(QueryKind::kMostHistory, [own = std::move(own)](std::string_view) {
    const MostHistory most = own();
    return most.has_value() ? absl::StrCat(most->disk, " ", most->memory) : "";
  });
}

VotersRoom::~VotersRoom() { queries_.SetHandler(QueryKind::kMostHistory, nullptr); }

VotersRoom::MostHistory VotersRoom::Lowest(MostHistory own) {
  if (kernel_.loop().Now() - asked_at_ >= absl::Milliseconds(100)) AskVoters();
  for (const auto& [voter, most] : answers_) {
    const storage::HistorySize lowest = own.value_or(most);
    own = {std::min(lowest.disk, most.disk), std::min(lowest.memory, most.memory)};
  }
  return own;
}

// Ask without writes too, or an old answer would refuse the next one.
void VotersRoom::Tick() {
  if (!answers_.empty()) AskVoters();
}

void VotersRoom::AskVoters() {
  asked_at_ = kernel_.loop().Now();
  const raft::Configuration& configuration = kernel_.store().configuration();
  std::erase_if(answers_, [&](const auto& answer) { return !configuration.IsVoter(answer.first); });
  for (const raft::NodeId voter : configuration.voters) {
    if (voter == kernel_.self()) continue;
    queries_.Ask(voter, QueryKind::kMostHistory, "", absl::Seconds(2),
                 lifetime_.Guard([this, voter](const absl::StatusOr<std::string>& answer) {
                   storage::HistorySize& most = answers_[voter];
                   if (!(std::istringstream(answer.value_or("")) >> most.disk >> most.memory))
                     answers_.erase(voter);
                 }));
  }
}

}  // namespace cairn::server
