#include "tests/simulation/drills.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"

namespace cairn::sim {
namespace {

// A majority may first have to send a snapshot in small parts.
constexpr absl::Duration kDrillLimit = absl::Minutes(1);
constexpr absl::Duration kDrillStep = absl::Milliseconds(2);
constexpr size_t kMostDrillVoters = 5;

std::pair<raft::Term, raft::LogIndex> EndOfLog(const Member* member) {
  const raft::LogIndex last = member->log().LastIndex();
  return {member->log().TermAt(last).value_or(raft::Term()), last};
}

bool IsMajorityOf(const raft::Configuration& configuration, const std::vector<Member*>& members) {
  const auto has_majority = [&members](const std::vector<raft::NodeId>& voters) {
    const auto votes = [&voters](const Member* member) {
      return std::ranges::count(voters, member->id()) > 0;
    };
    return voters.empty() || 2 * std::ranges::count_if(members, votes) > std::ssize(voters);
  };
  return has_majority(configuration.voters) && has_majority(configuration.voters_outgoing);
}

internal::MemberChange ChangeOf(internal::MemberChange::Kind kind, raft::NodeId id, const std::string& url) {
  internal::MemberChange change;
  change.set_kind(kind);
  change.set_member_id(id.value());
  if (!url.empty()) change.add_peer_urls(url);
  return change;
}

}  // namespace

void Drills::KeepMinorityDown(std::vector<Member*> were_down) {
  Shuffle(&were_down);
  std::vector<Member*> others = dice_.Chance(0.5) ? Running() : std::vector<Member*>();
  Shuffle(&others);
  were_down.insert(were_down.end(), others.begin(), others.end());
  std::vector<Member*> down;
  for (Member* member : were_down) {
    if (!member->running() || !HasMajority({member})) continue;
    world_.crash(*member, /*silent=*/false);
    down.push_back(member);
  }
  if (down.empty()) return;
  world_.note(absl::StrCat(down.size(), " members stay down"));
  DemandWrite();
  StartAll(down);
}

void Drills::ChangeMembers() {
  if (failed_ || Leader() == nullptr) return;
  std::vector<Member*> voters = Voters();
  Shuffle(&voters);
  Member& target = *voters[dice_.Below(voters.size())];
  const auto kind = static_cast<Kind>(dice_.Below(static_cast<uint64_t>(Kind::kCount)));
  if (kind == Kind::kAdd && voters.size() >= kMostDrillVoters) return;
  Member* down = voters.size() >= 3 && dice_.Chance(0.6) ? voters.back() : nullptr;
  if (down != nullptr) {
    world_.crash(*down, /*silent=*/false);
    Pass(2 * election_timeout_);
    DemandWrite();
  }
  if (failed_) return;
  const bool done = Perform(kind, target, target.running() && dice_.Chance(0.4) ? target : *voters.front());
  if (failed_) return;

  const std::vector<Member*> stopped = CrashSome(target, down);
  const bool wrote = DemandWrite();
  if (failed_) return;
  StartAll(stopped);
  if (!wrote && !DemandWrite()) return Violate("an accepted change of members has cost the quorum");
  if (done && kind == Kind::kMistype) {
    // The mistyped member may lead, and may be needed for the quorum.
    Pass(2 * election_timeout_);
    if (!DemandWrite() || !Await([this] { return Leader() != nullptr; }, kDrillLimit)) return;
    if (!Ask(*Leader(), ChangeOf(internal::MemberChange::UPDATE, target.id(), target.url())))
      return Violate("a mistyped address cannot be corrected");
  }
  if (down != nullptr) world_.start(*down);
  DemandWholeCluster();
}

bool Drills::Perform(Kind kind, Member& target, Member& via) {
  using Change = internal::MemberChange;
  if (kind == Kind::kRemove) return Ask(via, ChangeOf(Change::REMOVE, target.id(), ""));
  if (kind == Kind::kMove || kind == Kind::kMistype) {
    const std::string url = absl::StrCat("http://m", target.id().value(), "-drill-", changes_, ":1");
    if (!Ask(via, ChangeOf(Change::UPDATE, target.id(), url))) return false;
    if (kind == Kind::kMistype) return true;
    if (target.running()) world_.crash(target, /*silent=*/false);
    world_.note(absl::StrCat("member ", target.id().value(), " moves to ", url));
    target.SetUrl(url);
    world_.start(target);
    return true;
  }
  Member& machine = world_.new_machine();
  if (kind == Kind::kReplaceInPlace) machine.SetUrl(target.url());
  Change change = ChangeOf(kind == Kind::kAdd ? Change::ADD : Change::REPLACE, machine.id(), machine.url());
  if (kind != Kind::kAdd) change.set_replaces(target.id().value());
  if (!Ask(via, change)) {
    world_.retire(machine);
    return false;
  }
  if (kind == Kind::kReplaceInPlace) world_.retire(target);
  world_.start(machine);
  return true;
}

bool Drills::Ask(Member& via, const internal::MemberChange& change) {
  const std::string what = absl::StrCat(
      internal::MemberChange::Kind_Name(change.kind()), " of member ", change.member_id(),
      change.peer_urls().empty() ? "" : " at " + change.peer_urls(0), " through member ", via.id().value());
  world_.note("a drill asks for " + what);
  const auto answer = std::make_shared<std::optional<ClientError>>();
  via.loop().Schedule(absl::ZeroDuration(), [&via, change, answer] {
    via.node().ChangeMembers(via.login, change, [answer](ClientError error) { *answer = error; });
  });
  Await([&answer] { return answer->has_value(); }, kDrillLimit);
  const ClientError error = answer->value_or(ClientError::kTimeout);
  if (error == ClientError::kOk) {
    ++changes_;
    return true;
  }
  const std::string text(InfoOf(error).text);
  world_.note("the answer is " + text);
  if (InfoOf(error).retry == Retry::kUnknown)
    Violate(absl::StrCat(what, " ends with \"", text, "\" without a fault"));
  return false;
}

std::vector<Member*> Drills::CrashSome(Member& target, Member* down) {
  if (dice_.Chance(0.5)) world_.run_for(dice_.Spread(absl::Microseconds(100), absl::Milliseconds(500)));
  std::vector<Member*> victims = Running();
  Shuffle(&victims);
  const uint64_t die = dice_.Below(5);
  if (die == 0) victims.clear();
  if (die == 1) victims = {Leader()};
  if (die == 2) victims = {&target};
  if (die == 3 && !victims.empty()) victims.resize(1);
  std::erase_if(victims, [](const Member* member) { return member == nullptr || !member->running(); });
  for (Member* member : victims) world_.crash(*member, /*silent=*/dice_.Chance(0.5));
  // The member that missed the change may now be needed for the majority.
  if (down != nullptr && dice_.Chance(0.5)) world_.start(*down);
  return victims;
}

void Drills::DemandWholeCluster() {
  if (!DemandWrite() || !Await([this] { return Leader() != nullptr; }, kDrillLimit)) return;
  const raft::LogIndex written = Leader()->store().applied_index();
  std::string problem;
  const auto is_whole = [&] {
    problem = world_.check_whole();
    for (Member* member : Running()) {
      if (problem.empty() && (member->store().applied_index() < written || !member->raft().leader()))
        problem = absl::StrCat("member ", member->id().value(), " does not catch up");
    }
    return problem.empty();
  };
  if (!Await(is_whole, kDrillLimit)) return Violate(problem + " after a drill");
  // The members may still be dialling each other, which could make the next change time out.
  Pass(2 * election_timeout_);
}

bool Drills::DemandWrite() {
  const absl::Duration end = world_.scheduler.now() + kDrillLimit;
  const auto written = std::make_shared<bool>(false);
  while (!failed_ && HasMajority()) {
    if (world_.scheduler.now() >= end) {
      Violate("a running majority takes no write");
      break;
    }
    const std::vector<Member*> running = Running();
    ProposeEmptyDelete(*running[dice_.Below(running.size())], 1, written);
    if (Await([&written] { return *written; }, election_timeout_ / 2)) return true;
  }
  return false;
}

// This command goes through the log also under NOSPACE, and leaves no trace in the history.
void Drills::ProposeEmptyDelete(Member& via, size_t key_bytes, std::shared_ptr<bool> written) {
  via.loop().Schedule(absl::ZeroDuration(), [&via, key_bytes, written = std::move(written)] {
    internal::Command command;
    command.mutable_delete_range()->set_key(std::string(key_bytes, 'a'));
    via.node().Propose(via.login, std::move(command), [written](storage::Result&& result) {
      if (result.error == ClientError::kOk) *written = true;
    });
  });
}

// The member with the longest log decides which configuration counts. If it has no vote, the next one does
// too.
bool Drills::HasMajority(const std::vector<Member*>& without) const {
  std::vector<Member*> able = Running();
  std::erase_if(able, [&without](Member* member) {
    return member->wiped() || member->configuration().voters.empty() ||
           std::ranges::count(without, member) > 0;
  });
  std::ranges::stable_sort(able, std::ranges::greater(), EndOfLog);
  for (const Member* member : able) {
    if (!IsMajorityOf(member->configuration(), able)) return false;
    if (member->configuration().IsVoter(member->id())) return true;
  }
  return false;
}

bool Drills::Await(const std::function<bool()>& reached, absl::Duration limit) {
  const absl::Duration end = world_.scheduler.now() + limit;
  while (!failed_ && !reached()) {
    if (world_.scheduler.now() >= end) return false;
    failed_ = !world_.run_for(kDrillStep);
  }
  return !failed_;
}

void Drills::Violate(std::string what) {
  failed_ = true;
  world_.violate(std::move(what));
}

void Drills::StartAll(const std::vector<Member*>& members) const {
  for (Member* member : members) world_.start(*member);
}

std::vector<Member*> Drills::Running() const {
  std::vector<Member*> running;
  for (const auto& member : world_.members) {
    if (member->running()) running.push_back(member.get());
  }
  return running;
}

void Drills::Shuffle(std::vector<Member*>* members) {
  for (size_t i = members->size(); i > 1; --i) std::swap((*members)[i - 1], (*members)[dice_.Below(i)]);
}

}  // namespace cairn::sim
