#include "tests/simulation/faults.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace cairn::sim {
namespace {

// Longer than the core sends with a probe: such an entry travels alone.
constexpr size_t kLargeValue = 80 << 10;

}  // namespace

FaultInjector::FaultInjector(const Profile& profile, World world)
    : profile_(profile), world_(std::move(world)) {
  for (size_t i = 0; i < kFaultKinds; ++i) {
    const auto kind = static_cast<FaultKind>(i);
    if (!IsEvent(kind) || !profile.has(kind)) continue;
    // One of the rarer schedules, now and then, is most of what happens.
    const uint64_t weight = world_.dice.Chance(0.1) ? 12 : 1 + world_.dice.Below(3);
    kinds_.insert(kinds_.end(), weight, kind);
  }
}

void FaultInjector::Start() {
  if (!kinds_.empty()) Later(world_.dice.Between(absl::Seconds(1), absl::Seconds(2)), [this] { Next(); });
}

void FaultInjector::Later(absl::Duration delay, std::function<void()> fn) {
  world_.scheduler.After(delay, [this, fn = std::move(fn)] {
    if (!stopped_) fn();
  });
}

void FaultInjector::Next() {
  Later(world_.dice.Between(absl::ZeroDuration(), 2 * profile_.fault_every), [this] { Next(); });
  ++counts_.faults;
  Inject(kinds_[world_.dice.Below(kinds_.size())]);
}

void FaultInjector::Stop() {
  stopped_ = true;
  on_next_leader_ = nullptr;
  world_.network.HealAll();
  world_.network.BreakClogged();
  NetworkFaults gentle;
  gentle.delay = std::min(profile_.network.delay, absl::Milliseconds(2));
  world_.network.SetFaults(gentle);
  for (Member* member : Active()) {
    if (member->running()) member->CancelCrash();
    member->SetFaults({});
    member->StallDisk(world_.scheduler.now());
    member->RefuseWrites(world_.scheduler.now());
    if (!member->running()) world_.start(*member);
    if (member->paused()) member->Resume();
  }
}

std::vector<Member*> FaultInjector::Active() const {
  std::vector<Member*> active;
  for (auto& member : world_.members) {
    if (!member->retired()) active.push_back(member.get());
  }
  return active;
}

Member& FaultInjector::Any() {
  const std::vector<Member*> active = Active();
  return *active[world_.dice.Below(active.size())];
}

Member* FaultInjector::AnyAwake() {
  std::vector<Member*> awake;
  for (Member* member : Active()) {
    if (member->running() && !member->paused()) awake.push_back(member);
  }
  return awake.empty() ? nullptr : awake[world_.dice.Below(awake.size())];
}

Member* FaultInjector::Leader() {
  Member* leader = nullptr;
  for (Member* member : Active()) {
    if (member->leads() && !member->paused()) leader = member;
  }
  return leader;
}

absl::Duration FaultInjector::Length(absl::Duration shortest) {
  return world_.dice.Spread(shortest, std::max(2 * shortest, profile_.longest));
}

void FaultInjector::Inject(FaultKind kind) {
  // The leader is where most goes wrong.
  Member* leader = Leader();
  Member& member = leader != nullptr && world_.dice.Chance(0.4) ? *leader : Any();
  switch (kind) {
    case FaultKind::kKill:
      if (!member.running()) return;
      Crash(member, world_.dice.Chance(0.3));
      return RestartLater(member);
    case FaultKind::kCrashPoint:
      return CrashPoint();
    case FaultKind::kPowerLoss:
      return PowerLoss();
    case FaultKind::kSwizzle:
      return Swizzle();
    case FaultKind::kPause:
      return Pause(member);
    case FaultKind::kCut:
      return Partition();
    case FaultKind::kBreak: {
      Member& other = Any();
      if (other.id() == member.id()) return;
      world_.note(absl::StrCat("the connection ", member.id().value(), "-", other.id().value(), " breaks"));
      return world_.network.Break(member.id(), other.id());
    }
    case FaultKind::kStall: {
      const absl::Duration time = Length(absl::Milliseconds(20));
      world_.note(absl::StrCat("the disk of member ", member.id().value(), " stalls for ",
                               absl::FormatDuration(time)));
      return member.StallDisk(world_.scheduler.now() + time);
    }
    case FaultKind::kRefuse: {
      const absl::Duration time = Length(absl::Milliseconds(5));
      world_.note(absl::StrCat("the engine of member ", member.id().value(), " refuses writes for ",
                               absl::FormatDuration(time)));
      return member.RefuseWrites(world_.scheduler.now() + time);
    }
    case FaultKind::kMoveLeader: {
      if (profile_.slow_moves && leader != nullptr) return MoveLeaderSlowly(*leader, Any());
      Member* asked = leader != nullptr ? leader : AnyAwake();
      if (asked == nullptr) return;
      return MoveLeader(*asked, Any().id());
    }
    case FaultKind::kWitness:
      return LoseLeaderAndItsWitness();
    case FaultKind::kFigure8:
      return FigureEight();
    case FaultKind::kLag:
      return LagBehind(member);
    case FaultKind::kHeir:
      return LateHeir();
    case FaultKind::kStuck:
      return StuckLeader();
    default:
      return;  // there all the time
  }
}

void FaultInjector::MoveLeader(Member& leader, raft::NodeId to) {
  world_.note(absl::StrCat("member ", leader.id().value(), " is asked to make ", to.value(), " the leader"));
  if (!profile_.renew_at_moves || world_.dice.Chance(0.3))
    return leader.node().MoveLeader(leader.login, to, [](ClientError) {});
  // In the middle of keep-alives.
  const absl::Duration within = profile_.election_timeout / 10;
  world_.renew(within);
  const bool forgotten = world_.dice.Chance(0.4);
  Later(world_.dice.Between(absl::ZeroDuration(), within), [this, &leader, to, forgotten] {
    if (!leader.leads() || leader.paused()) return;
    leader.node().MoveLeader(leader.login, to, [](ClientError) {});
    if (forgotten) LoseSightOf(leader);
  });
}

// The old leader waits for its successor's disk, and is asked to keep leases alive meanwhile. Some then do
// not hear the successor, only the old leader: what they have asked, nobody but that one can answer.
void FaultInjector::MoveLeaderSlowly(Member& leader, Member& successor) {
  if (&leader == &successor) return;
  const absl::Duration timeout = profile_.election_timeout;
  const absl::Duration wait = world_.dice.Between(timeout / 10, timeout / 2);
  world_.note(absl::StrCat("member ", leader.id().value(), " is to hand over to ", successor.id().value(),
                           ", whose disk stalls for ", absl::FormatDuration(wait)));
  successor.StallDisk(world_.scheduler.now() + wait);
  world_.put(leader, 10);  // the successor has to have this first
  world_.renew(wait);
  Later(timeout / 50, [this, &leader, &successor, timeout] {
    if (!leader.leads() || leader.paused()) return;
    leader.node().MoveLeader(leader.login, successor.id(), [](ClientError) {});
    const std::vector<Member*> active = Active();
    size_t unaware = (active.size() - 1) / 2;  // the others are enough to elect it
    for (Member* other : active) {
      if (unaware == 0 || other == &leader || other == &successor) continue;
      CutLink(successor, *other, 2 * timeout);
      --unaware;
    }
  });
}

// In the middle of its leaving, and before it hears of its successor; what it still wants comes later.
void FaultInjector::LoseSightOf(Member& leader) {
  const absl::Duration timeout = profile_.election_timeout;
  const absl::Duration until = world_.dice.Spread(absl::Microseconds(200), timeout / 10);
  const absl::Duration away = world_.dice.Between(timeout, 4 * timeout);
  Later(until, [this, &leader, away] {
    if (leader.running()) CutOff(leader, away);
  });
}

void FaultInjector::Crash(Member& member, bool silent) {
  ++counts_.crashes;
  world_.crash(member, silent);
}

void FaultInjector::RestartLater(Member& member) {
  // At once, later, or when everything is healed.
  if (world_.dice.Chance(0.05)) return;
  Later(Length(absl::Milliseconds(1)), [this, &member] {
    if (!member.running()) world_.start(member);
  });
}

void FaultInjector::PowerLoss() {
  // Everybody in the building, or all but one.
  const std::vector<Member*> active = Active();
  const size_t spared = world_.dice.Chance(0.3) ? world_.dice.Below(active.size()) : SIZE_MAX;
  std::vector<Member*> lost;
  for (size_t i = 0; i < active.size(); ++i) {
    if (i == spared || !active[i]->running()) continue;
    lost.push_back(active[i]);
    Crash(*lost.back(), true);
  }
  const absl::Duration back = world_.dice.Spread(absl::Milliseconds(5), absl::Seconds(2));
  for (Member* member : lost) {
    Later(back + world_.dice.Between(absl::ZeroDuration(), absl::Milliseconds(300)), [this, member] {
      if (!member->running()) world_.start(*member);
    });
  }
}

// Ends a process in the middle of what it does; at times others with it.
void FaultInjector::CrashPoint() {
  Member* leader = Leader();
  Member* member = leader != nullptr && world_.dice.Chance(0.5) ? leader : AnyAwake();
  if (member == nullptr) return;
  const uint64_t after = world_.dice.Below(30);
  const bool silent = world_.dice.Chance(0.6);
  const double others = world_.dice.Chance(0.5) ? 0 : world_.dice.Fraction();
  world_.note(
      absl::StrCat("member ", member->id().value(), " is to crash after ", after, " more operations"));
  member->CrashAfter(after, [this, member, silent, others] {
    Crash(*member, silent);
    if (stopped_) return world_.start(*member);
    RestartLater(*member);
    for (Member* other : Active()) {
      if (!other->running() || !world_.dice.Chance(others)) continue;
      Crash(*other, silent);
      RestartLater(*other);
    }
  });
}

void FaultInjector::Swizzle() {
  std::vector<Member*> chosen;
  for (Member* member : Active()) {
    if (world_.dice.Chance(0.6)) chosen.push_back(member);
  }
  const absl::Duration step = world_.dice.Spread(absl::Milliseconds(1), absl::Seconds(1));
  for (const bool down : {true, false}) {
    for (size_t i = chosen.size(); i > 1; --i) std::swap(chosen[i - 1], chosen[world_.dice.Below(i)]);
    const double begin = down ? 0 : static_cast<double>(chosen.size());
    for (size_t i = 0; i < chosen.size(); ++i) {
      Later(step * (begin + static_cast<double>(i)), [this, down, member = chosen[i]] {
        if (down && member->running()) Crash(*member, true);
        if (!down && !member->running()) world_.start(*member);
      });
    }
  }
}

void FaultInjector::Pause(Member& member) {
  if (!member.running() || member.paused()) return;
  const absl::Duration time = Length(absl::Milliseconds(1));
  world_.note(absl::StrCat("member ", member.id().value(), " is paused for ", absl::FormatDuration(time)));
  ++counts_.pauses;
  member.Pause();
  Later(time, [this, &member, life = member.lives()] {
    if (!member.running() || member.lives() != life || !member.paused()) return;
    world_.note(absl::StrCat("member ", member.id().value(), " goes on"));
    member.Resume();
  });
}

// Two sides that do not hear each other, or one does not hear the other; or single links.
void FaultInjector::Partition() {
  std::vector<Member*> here, there;
  const bool alone = world_.dice.Chance(0.5);
  const std::vector<Member*> active = Active();
  const size_t lonely = world_.dice.Below(active.size());
  for (size_t i = 0; i < active.size(); ++i) {
    const bool side = alone ? i == lonely : world_.dice.Chance(0.5);
    (side ? here : there).push_back(active[i]);
  }
  const uint64_t shape = world_.dice.Below(4);  // both ways (twice as often), one way, some links only
  const absl::Duration time = Length(absl::Milliseconds(50));
  ++counts_.cuts;
  std::string names;
  for (Member* member : here) absl::StrAppend(&names, " ", member->id().value());
  world_.note(absl::StrCat("a partition cuts off", names,
                           shape < 2    ? ""
                           : shape == 2 ? ", for what they send"
                                        : ", on some links",
                           ", for ", absl::FormatDuration(time)));
  const auto cut = [&](raft::NodeId from, raft::NodeId to) {
    world_.network.Cut(from, to);
    Later(time, [this, from, to] { world_.network.Heal(from, to); });
  };
  for (Member* a : here) {
    for (Member* b : there) {
      if (shape == 3 && world_.dice.Chance(0.5)) continue;
      cut(a->id(), b->id());
      if (shape != 2) cut(b->id(), a->id());
    }
  }
}

// What it hears is of the past, more and more; then it cannot make itself heard any more, and does not know
// for a while.
void FaultInjector::LagBehind(Member& any) {
  Member* leader = Leader();
  Member& member = leader != nullptr && world_.dice.Chance(0.7) ? *leader : any;
  const absl::Duration most = profile_.election_timeout * (1 + 3 * world_.dice.Fraction());
  const absl::Duration silent = profile_.election_timeout * (1 + 4 * world_.dice.Fraction());
  world_.note(absl::StrCat("member ", member.id().value(), " hears the others up to ",
                           absl::FormatDuration(most), " late"));
  world_.network.Lag(member.id(), most);
  Later(2 * most + world_.dice.Between(absl::ZeroDuration(), silent), [this, &member, silent] {
    world_.note(absl::StrCat("nobody hears member ", member.id().value()));
    CutOff(member, silent);
    Later(silent, [this, &member] { world_.network.EndLag(member.id()); });
  });
}

void FaultInjector::CutOff(Member& member, absl::Duration time) {
  for (Member* other : Active()) {
    if (other->id() != member.id()) CutLink(member, *other, time);
  }
}

void FaultInjector::CutLink(const Member& a, const Member& b, absl::Duration time) {
  for (const auto& [from, to] : {std::pair(a.id(), b.id()), std::pair(b.id(), a.id())}) {
    world_.network.Cut(from, to);
    Later(time, [this, from, to] { world_.network.Heal(from, to); });
  }
}

// Its log has everything, its state has not: it leads before it has applied what its predecessor answered.
void FaultInjector::LateHeir() {
  Member* leader = Leader();
  Member& heir = Any();
  if (leader == nullptr || leader == &heir || !heir.running()) return;
  const absl::Duration timeout = profile_.election_timeout;
  const absl::Duration time = world_.dice.Spread(absl::Milliseconds(300), absl::Seconds(3));
  world_.note(absl::StrCat("member ", heir.id().value(), " applies nothing for ", absl::FormatDuration(time),
                           ", then is to lead"));
  heir.RefuseWrites(world_.scheduler.now() + time + 2 * timeout);
  Later(time, [this, leader, &heir, timeout] {
    if (!leader->leads() || leader->paused() || on_next_leader_) return;
    on_next_leader_ = [this, &heir, timeout](Member& next) {
      on_next_leader_ = nullptr;
      if (&next != &heir) return;
      heir.RefuseWrites(world_.scheduler.now() + world_.dice.Between(absl::ZeroDuration(), timeout / 20));
    };
    Later(2 * timeout, [this] { on_next_leader_ = nullptr; });
    MoveLeader(*leader, heir.id());
  });
}

// What it has begun waits for its disk; then it sees nothing of its successor until later.
void FaultInjector::StuckLeader() {
  Member* leader = Leader();
  if (leader == nullptr || Active().size() < 3) return;
  const absl::Duration timeout = profile_.election_timeout;
  const absl::Duration before = world_.dice.Between(absl::Milliseconds(10), timeout / 2);
  const absl::Duration away = world_.dice.Between(2 * timeout, 6 * timeout);
  const bool paused = world_.dice.Chance(0.5);
  world_.note(absl::StrCat("the disk of leader ", leader->id().value(), " stalls, then it is ",
                           paused ? "paused" : "cut off"));
  leader->StallDisk(world_.scheduler.now() + before + away);
  if (profile_.renew_at_moves) world_.renew(before);
  Later(before, [this, leader, away, paused] {
    if (!leader->running() || leader->paused()) return;
    if (!paused) return CutOff(*leader, away);
    ++counts_.pauses;
    leader->Pause();
    Later(away, [leader, life = leader->lives()] {
      if (leader->paused() && leader->lives() == life) leader->Resume();
    });
  });
}

// Entries of a leader whose disk stands still reach a minority of the others only; then these are gone for a
// while, and the rest, with the leader as its disk has it, goes on without them.
void FaultInjector::LoseLeaderAndItsWitness() {
  Member* leader = Leader();
  if (leader == nullptr || Active().size() < 3) return;
  std::vector<Member*> others;
  for (Member* member : Active()) {
    if (member != leader) others.push_back(member);
  }
  for (size_t i = others.size(); i > 1; --i) std::swap(others[i - 1], others[world_.dice.Below(i)]);
  const std::vector<Member*> witnesses(others.begin(),
                                       others.begin() + static_cast<ptrdiff_t>(others.size() / 2));
  const std::vector<Member*> rest(others.begin() + static_cast<ptrdiff_t>(others.size() / 2), others.end());
  world_.note(absl::StrCat("the disk of leader ", leader->id().value(), " stalls, and some do not hear it"));
  ++counts_.cuts;
  const absl::Duration together = world_.dice.Spread(absl::Milliseconds(5), profile_.election_timeout);
  const absl::Duration apart =
      world_.dice.Between(2 * profile_.election_timeout, 5 * profile_.election_timeout);
  leader->StallDisk(world_.scheduler.now() + together);
  for (Member* member : rest) CutOff(*member, together);
  for (int i = 0; i < 3; ++i) world_.put(*witnesses.front(), 10);
  Later(together, [this, leader, witnesses, apart] {
    for (Member* member : witnesses) CutOff(*member, apart);
    if (!leader->running()) return;
    Crash(*leader, /*silent=*/true);
    Later(world_.dice.Spread(absl::Milliseconds(1), absl::Milliseconds(300)), [this, leader] {
      if (!leader->running()) world_.start(*leader);
    });
  });
}

// Raft paper, figure 8: a leader leaves entries on its own disk only and dies; the next one does the same in
// a later term; the first comes back, leads again and goes on spreading its old entries; then the second
// returns.
void FaultInjector::FigureEight() {
  Member* first = Leader();
  if (first == nullptr || on_next_leader_ || Active().size() < 3) return;
  world_.note(absl::StrCat("leader ", first->id().value(), " is cut off with entries of its own, and dies"));
  const absl::Duration alone = world_.dice.Between(absl::Milliseconds(20), absl::Milliseconds(200));
  CutOff(*first, alone);
  world_.put(*first, kLargeValue);
  on_next_leader_ = [this, first](Member& second) {
    if (&second != first) FigureEightSecondLeader(*first, second);
  };
  Later(alone, [this, first] {
    if (first->running()) Crash(*first, /*silent=*/false);
  });
  Later(3 * profile_.election_timeout, [this, first] {
    on_next_leader_ = nullptr;
    if (!first->running()) world_.start(*first);
  });
}

void FaultInjector::FigureEightSecondLeader(Member& first, Member& leader) {
  on_next_leader_ = nullptr;
  Member* second = &leader;
  world_.note(absl::StrCat("so is leader ", second->id().value()));
  const absl::Duration alone = world_.dice.Between(absl::Milliseconds(20), absl::Milliseconds(200));
  CutOff(leader, alone);
  Later(alone, [this, second, &first] {
    if (second->running()) Crash(*second, /*silent=*/false);
    if (!first.running()) world_.start(first);
    on_next_leader_ = [this, second, &first](Member& third) {
      on_next_leader_ = nullptr;
      if (&third != &first) return;
      // While it spreads them: somewhere between two operations it dies, too.
      first.CrashAfter(world_.dice.Below(25), [this, second, &first] {
        Crash(first, /*silent=*/true);
        if (!second->running()) world_.start(*second);
        RestartLater(first);
        if (stopped_ && !first.running()) world_.start(first);
      });
    };
  });
  Later(alone + 4 * profile_.election_timeout, [this, second] {
    on_next_leader_ = nullptr;
    if (!second->running()) world_.start(*second);
  });
}

void FaultInjector::OnLeader(Member& member) {
  // A copy: it sets the next one.
  if (auto next = on_next_leader_) next(member);
}

}  // namespace cairn::sim
