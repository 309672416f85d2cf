// The drills in which a fault lasts: the cluster must make progress meanwhile, with few elections.
#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "tests/simulation/drills.h"

namespace cairn::sim {
namespace {

// One election, and room for two split votes.
constexpr uint64_t kMostElectionsForFailover = 3;
// Longer than the age that a member may state as 0.
constexpr absl::Duration kHangingTime = absl::Seconds(4);
constexpr size_t kLargeCommandBytes = 100 << 10;

}  // namespace

void Drills::EndureSlowness() {
  if (failed_ || !DemandWrite()) return;
  Pass(2 * election_timeout_);
  if (failed_ || Leader() == nullptr || Voters().size() < 3) return;
  switch (dice_.Below(5)) {
    case 0:
      return HangOneDisk();
    case 1:
      return StallAllStates();
    case 2:
      return ThinOneLink();
    default:
      return FailOverOnSlowDisks();
  }
}

void Drills::FailOverOnSlowDisks() {
  const absl::Duration longest = dice_.Between(election_timeout_ / 10, election_timeout_ * 0.95);
  const bool are_equal = dice_.Chance(0.6);
  const double shortest_share = dice_.Chance(0.6) ? 1 : 0.5;
  world_.note(absl::StrCat("a sync takes up to ", absl::FormatDuration(longest), " from now on"));
  for (Member* member : Running()) {
    const absl::Duration sync = are_equal ? longest : dice_.Between(absl::ZeroDuration(), longest);
    member->SetFaults({.sync = sync, .shortest_share = shortest_share});
  }
  if (!DemandWrite() || !Await([this] { return Leader() != nullptr; }, 4 * election_timeout_)) return;
  Pass(dice_.Between(absl::ZeroDuration(), election_timeout_));
  if (Leader() == nullptr) return;
  const raft::Term before = HighestTerm();
  world_.crash(*Leader(), /*silent=*/dice_.Chance(0.3));
  if (!DemandWrite()) return;
  BoundElections(before, kMostElectionsForFailover, "a failover on slow disks");
}

void Drills::HangOneDisk() {
  const std::vector<Member*> voters = Voters();
  Member& hung = dice_.Chance(0.4) ? *Leader() : *voters[dice_.Below(voters.size())];
  world_.note(absl::StrCat("the disk of member ", hung.id().value(), " hangs from now on"));
  hung.StallDisk(world_.scheduler.now() + absl::Hours(1));
  raft::Term before = HighestTerm();
  for (int i = 0; i < 4 && DemandWrite(); ++i) Pass(kHangingTime / 4);
  BoundElections(before, 1, "a hung disk");
  if (failed_ || voters.size() < 5 || Leader() == nullptr) return;
  before = HighestTerm();
  world_.crash(*Leader(), /*silent=*/false);
  DemandWrite();
  BoundElections(before, kMostElectionsForFailover, "a failover beside a hung disk");
}

// No member is better off than the leader. One hand-over is allowed, because the members notice their stalls
// at different times.
void Drills::StallAllStates() {
  world_.note("no member's state takes writes");
  const absl::Duration time = 6 * election_timeout_;
  for (Member* member : Running()) member->RefuseWrites(world_.scheduler.now() + time);
  const raft::Term before = HighestTerm();
  ProposeEmptyDelete(*Leader(), 1, std::make_shared<bool>());
  Pass(time);
  BoundElections(before, 1, "a stall of all members");
  DemandWrite();
}

// Each large command takes several election timeouts on the link of a follower that the quorum needs.
void Drills::ThinOneLink() {
  Member& leader = *Leader();
  std::vector<Member*> others = Voters();
  std::erase(others, &leader);
  Shuffle(&others);
  const Member& far = *others.back();
  others.pop_back();
  for (Member* member : others) {
    if (HasMajority({member})) world_.crash(*member, /*silent=*/false);
  }
  const absl::Duration transit = dice_.Between(election_timeout_, 4 * election_timeout_);
  world_.note(
      absl::StrCat("a large entry takes ", absl::FormatDuration(transit), " to member ", far.id().value()));
  world_.network.Thin(far.id(), kLargeCommandBytes / absl::ToDoubleSeconds(transit));
  const raft::Term before = HighestTerm();
  for (int i = 0; i < 2 && !failed_; ++i) {
    world_.count_large(kLargeCommandBytes);
    const auto written = std::make_shared<bool>(false);
    ProposeEmptyDelete(leader, kLargeCommandBytes, written);
    if (!Await([&written] { return *written; }, transit + election_timeout_))
      return Violate("a large write does not pass a thin link at the link's speed");
  }
  BoundElections(before, 0, "a thin link");
}

void Drills::BoundElections(raft::Term before, uint64_t most, const std::string& cause) {
  const uint64_t elections = HighestTerm() - before;
  if (!failed_ && elections > most) Violate(absl::StrCat(cause, " has cost ", elections, " elections"));
}

raft::Term Drills::HighestTerm() const {
  raft::Term term;
  for (const Member* member : Running()) term = std::max(term, member->raft().term());
  return term;
}

std::vector<Member*> Drills::Voters() const {
  std::vector<Member*> voters = Running();
  std::erase_if(voters,
                [this](const Member* member) { return !Leader()->configuration().IsVoter(member->id()); });
  return voters;
}

}  // namespace cairn::sim
