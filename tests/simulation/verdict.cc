// Whether a run is right: the loop that looks after each step, and what must hold at its end.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "tests/simulation/bounds.h"
#include "tests/simulation/cluster.h"

namespace cairn::sim {
namespace {

// A run that gets nowhere in so many steps never will.
constexpr uint64_t kMaxStepsPerSecond = 400'000;
// What only grows is found all the same.
constexpr uint64_t kStepsBetweenBounds = 1024;
// The clients go on, and may fill a small quota anew within the second between two looks of the guard.
constexpr absl::Duration kSpaceComesBack = absl::Seconds(4);
// Four new members may wait for a megabyte each, in parts of 512 bytes.
constexpr absl::Duration kMostForStates = absl::Minutes(1);
constexpr absl::Duration kStateMoves = absl::Seconds(3);  // within this, or it does not come

}  // namespace

bool Cluster::RunUntil(absl::Duration time) {
  const uint64_t max_steps = kMaxStepsPerSecond * static_cast<uint64_t>(absl::ToInt64Seconds(time) + 1);
  while (scheduler_.now() < time && report_.violation.empty()) {
    if (!scheduler_.RunNext()) {
      Violate(Checker::kLiveness, "nothing is left to do");
      break;
    }
    CAIRN_CHECK(scheduler_.steps() != options_.dies_at_step) << "as was wished";
    if (scheduler_.steps() > max_steps) Violate(Checker::kLiveness, "the members are busy without end");
    for (auto& member : members_) {
      if (!member->running() || !member->loop().TakeRan()) continue;
      invariants_.Check(*member);
      freshness_.Check(*member);
    }
    if (scheduler_.steps() % kStepsBetweenBounds == 0) CheckBounds();
    if (!history_.violation().empty()) Violate(Checker::kHistory, history_.violation());
    if (services_ != nullptr && !services_->violation().empty()) {
      Violate(Checker::kHistory, services_->violation());
    }
  }
  return report_.violation.empty();
}

void Cluster::CheckBounds() {
  for (auto& member : members_) {
    if (!member->running()) continue;
    const std::string broken = QueueBeyondItsLimit(*member, node_options_);
    if (!broken.empty()) Violate(Checker::kInvariant, broken);
  }
}

void Cluster::CheckFreed(const Member& member, uint64_t bytes) {
  report_.process_bytes = std::max(report_.process_bytes, bytes);
  // Large values stand in the log and in the state, and all of a new member's may be unsynced.
  const uint64_t most =
      kProcessBytes + static_cast<uint64_t>(history_.last_revision()) * kRevisionBytes + 2 * large_bytes_;
  if (bytes <= most) return;
  Violate(Checker::kInvariant, absl::StrCat("the process of member ", member.id().value(), " had taken ",
                                            bytes, " bytes at its end, more than ", most));
}

void Cluster::AwaitStates() {
  if (!profile_.has(FaultKind::kMembers)) return;
  const absl::Duration begin = scheduler_.now();
  uint64_t before = 0;
  while (awaited_ < kMostForStates && !operators_->CheckWhole().empty()) {
    uint64_t received = 0;
    for (Member* member : Active()) {
      if (member->running()) received += member->node().GetStats().snapshot_bytes_received;
    }
    if (received == before) return;
    before = received;
    awaited_ += kStateMoves;
    if (!RunUntil(begin + awaited_)) return;
  }
}

void Cluster::CheckLiveness() {
  int leaders = 0;
  if (profile_.has(FaultKind::kMembers)) {
    if (const std::string broken = operators_->CheckWhole(); !broken.empty()) {
      return Violate(Checker::kLiveness, broken + ", and all faults have stopped");
    }
  }
  if (guards_ != nullptr && had_space_ + kSpaceComesBack < scheduler_.now()) {
    std::string used;
    for (Member* member : Active()) {
      absl::StrAppend(&used, member == Active().front() ? "" : ", ", member->store().disk_bytes());
    }
    Violate(Checker::kLiveness, absl::StrCat("NOSPACE has stood since ", absl::FormatDuration(had_space_),
                                             " though nearly everything has been deleted: of ",
                                             profile_.quota_bytes, " bytes the members use ", used,
                                             "; it is raised for member ", WithoutSpace().value()));
  }
  for (Member* member : Active()) {
    if (member->suspect()) {
      Violate(Checker::kLiveness, absl::StrCat("the state of member ", member->id().value(),
                                               " is wrong, and nobody has found it"));
    }
    if (member->store().level() != options_.newest_level) {
      Violate(Checker::kLiveness, absl::StrCat("member ", member->id().value(), " stays at feature level ",
                                               storage::NumberOf(member->store().level()),
                                               " though all members know a higher one"));
    }
    if (member->node().raft().role() == raft::Role::kLeader) ++leaders;
    if (member->node().leader() == raft::NodeId()) {
      Violate(Checker::kLiveness, absl::StrCat("member ", member->id().value(),
                                               " knows no leader though all faults have stopped"));
    }
  }
  if (leaders != 1)
    Violate(Checker::kLiveness, absl::StrCat(leaders, " leaders though all faults have stopped"));
  for (auto& client : clients_) {
    const std::string unanswered = client->Unanswered(healed_at_);
    if (!unanswered.empty()) Violate(Checker::kLiveness, unanswered + ", and all faults have stopped");
  }
}

// As an operator would. What is under way, or was put meanwhile, goes with the next round.
void Cluster::MakeSpace() {
  const bool full = WithoutSpace() != raft::NodeId();
  if (!full) had_space_ = scheduler_.now();
  // History is let go all the time, so that the alarm comes back seldom.
  if (Member* member = PickRunning(); member != nullptr) {
    member->loop().Schedule(absl::Microseconds(50), [member, full] {
      internal::Command removal;
      removal.mutable_delete_range()->set_key("k");
      removal.mutable_delete_range()->set_range_end("l");
      if (full) member->node().Propose(Caller::Anonymous(), std::move(removal), [](storage::Result&&) {});
      internal::Command compaction;
      compaction.mutable_compact()->set_revision(member->store().revision().value());
      member->node().Propose(Caller::Anonymous(), std::move(compaction), [](storage::Result&&) {});
    });
  }
  scheduler_.After(absl::Milliseconds(200), [this] { MakeSpace(); });
}

raft::NodeId Cluster::WithoutSpace() {
  // Only the newest state counts, because a member that missed its own removal keeps old alarms.
  Member* newest = nullptr;
  for (Member* member : Active()) {
    if (!member->running()) continue;
    if (newest == nullptr || member->store().applied_index() > newest->store().applied_index())
      newest = member;
  }
  if (newest == nullptr) return raft::NodeId();
  for (const etcdserverpb::AlarmMember& alarm : newest->store().Alarms()) {
    if (alarm.alarm() == etcdserverpb::NOSPACE) return raft::NodeId(alarm.memberid());
  }
  return raft::NodeId();
}

void Cluster::CheckEqualState() {
  // A lease may run out at any moment: look when no entry is on its way.
  const std::vector<Member*> members = Active();
  Member* first = members.front();
  const auto level = [&] {
    return std::all_of(members.begin(), members.end(), [first](Member* member) {
      return member->store().applied_index() == first->node().raft().last_index();
    });
  };
  while (!level() && RunUntil(scheduler_.now() + absl::Milliseconds(1))) {
    if (scheduler_.now() < healed_at_ + 2 * options_.healing_time + awaited_) continue;
    return Violate(Checker::kLiveness, "the members do not come level though all faults have stopped");
  }
  std::string hash;
  for (Member* member : members) {
    if (member->store().revision() != first->store().revision()) {
      return Violate(Checker::kInvariant,
                     absl::StrCat("member ", member->id().value(), " is at revision ",
                                  member->store().revision().value(), ", member ", first->id().value(),
                                  " at ", first->store().revision().value()));
    }
    // Nothing is cold any more, so that all members are asked at one moment.
    std::unique_ptr<storage::ReadRun> run = member->store().StartHashKv(storage::Revision(0));
    while (run->Resume(absl::Seconds(10), [] {}) != storage::ReadRun::Step::kDone) {
    }
    storage::Result result = run->TakeResult();
    if (member == first) hash = result.body;
    if (result.error != ClientError::kOk || result.body != hash) {
      Violate(Checker::kInvariant,
              absl::StrCat("member ", member->id().value(), " holds another state than member ",
                           first->id().value(), " at revision ", member->store().revision().value()));
    }
  }
}

void Cluster::CheckHistory() {
  if (services_ != nullptr && services_->incomplete()) history_.AllowHidden();
  // A run that was cut short has an unfinished history: answers whose events no observer has got yet.
  if (!report_.violation.empty()) return;
  std::string broken = history_.Check();
  if (broken.empty())
    // An operator's change that ends late may take the leader with it: the next one counts anew.
    broken = history_.CheckLeasesEnd(std::max(healed_at_, last_removal_), profile_.election_timeout,
                                     profile_.clock_error, scheduler_.now());
  if (services_ != nullptr && broken.empty()) broken = services_->CheckEnd(Active(), healed_at_);
  if (!broken.empty()) Violate(Checker::kHistory, broken);
}

}  // namespace cairn::sim
