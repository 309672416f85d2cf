#include "tests/simulation/cluster.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "tests/simulation/config_clients.h"
#include "tests/simulation/health_clients.h"
#include "tests/simulation/lock_clients.h"
#include "tests/simulation/registry_clients.h"
#include "tests/simulation/user_clients.h"
#include "tests/simulation/zookeeper_clients.h"

namespace cairn::sim {
namespace {

constexpr absl::Duration kJoinPause = absl::Milliseconds(200);
constexpr int kChangesInDrills = 5;
constexpr absl::Duration kWatcherCare = absl::Milliseconds(100);
// A stream that takes nothing for a moment gets its progress mark within this.
constexpr absl::Duration kProgressPatience = absl::Seconds(1);
// For those who hear of the end of the process (deaths.h).
const Cluster* current_cluster = nullptr;

std::string DescribeMember(Member& member) {
  std::string text = absl::StrCat("member ", member.id().value(), ": ");
  if (!member.running()) return text + (member.retired() ? "no more" : "does not run");
  const raft::Raft& raft = member.raft();
  absl::StrAppend(&text, "leader ", raft.leader().value(), " in term ", raft.term().value(), ", log ",
                  member.log().FirstIndex().value(), "-", raft.last_index().value(), ", commit ",
                  raft.commit().value(), ", applied ", member.store().applied_index().value(), ", revision ",
                  member.store().revision().value(), ", voters");
  for (raft::NodeId id : raft.configuration().voters) absl::StrAppend(&text, " ", id.value());
  if (raft.configuration().joint()) absl::StrAppend(&text, " from");
  for (raft::NodeId id : raft.configuration().voters_outgoing) absl::StrAppend(&text, " ", id.value());
  if (!raft.configuration().learners.empty()) absl::StrAppend(&text, ", learners");
  for (raft::NodeId id : raft.configuration().learners) absl::StrAppend(&text, " ", id.value());
  if (member.paused()) absl::StrAppend(&text, ", paused");
  for (const raft::PeerStatus& peer : raft.peers()) {
    if (peer.id == member.id()) continue;
    absl::StrAppend(&text, "; ", peer.id.value(), " has ", peer.match.value(), peer.active ? "" : ", silent",
                    peer.replicating ? "" : ", probed", peer.snapshot ? ", needs a snapshot" : "");
  }
  return text;
}

}  // namespace

const char* NameOf(Checker checker) {
  switch (checker) {
    case Checker::kNone:
      return "none";
    case Checker::kCrash:
      return "crash";
    case Checker::kInvariant:
      return "invariant";
    case Checker::kHistory:
      return "history";
    case Checker::kLiveness:
      return "liveness";
  }
  return "unknown";
}

Cluster::Cluster(const RunOptions& options)
    : options_(options),
      dice_(options.seed * 0x9E3779B97F4A7C15ull + 1),
      profile_(options, dice_),
      network_(scheduler_, dice_),
      // ZooKeeper's sessions may open under NOSPACE, so the state may grow.
      invariants_(profile_.has(FaultKind::kQuota) && !profile_.zookeeper,
                  [this](std::string what) { Violate(Checker::kInvariant, std::move(what)); }) {
  node_options_.cluster_id = 0xCA1;
  node_options_.build = {options.newest_level, Member::VersionOf(options.newest_level)};
  node_options_.finish_upgrades_after = profile_.finish_upgrades_after;
  node_options_.election_timeout = profile_.election_timeout;
  node_options_.heartbeat_interval = profile_.election_timeout / 10;
  for (int i = 1; i <= profile_.members; ++i) {
    const raft::NodeId id(static_cast<uint64_t>(i));
    server::MemberInfo& info = node_options_.members.emplace_back();
    info.id = id;
    info.name = absl::StrCat("m", i);
    info.peer_urls = {Member::FirstUrlOf(id)};
  }
  node_options_.watch.ring_bytes = 4 << 10;  // small, so that watchers fall back to the store
  node_options_.watch.max_response_bytes = 2 << 10;
  node_options_.watch.max_fragment_bytes = 256;
  node_options_.watch.progress_notify_interval = absl::Seconds(2);
  if (profile_.max_waiting > 0) node_options_.max_waiting = profile_.max_waiting;
  if (profile_.write_window > 0) node_options_.write_window = profile_.write_window;
  if (profile_.has(FaultKind::kLogCut)) {
    node_options_.log_cut = profile_.log_cut;
    node_options_.snapshot_sending = profile_.snapshot_sending;
    node_options_.snapshot_receiving = profile_.snapshot_receiving;
  }
  network_.SetFaults(profile_.network);
  if (profile_.certificates) network_.UseCertificates();
  MakeLateFaults();
  MakeServiceClients();
  for (const server::MemberInfo& info : node_options_.members) AddMember(info.id, /*founds=*/true);
  for (int i = 1; i <= profile_.clients; ++i) {
    clients_.push_back(std::make_unique<Client>(
        i, scheduler_, dice_.Next(), history_, [this] { return PickRunning(); }, profile_.workload));
  }
  for (int i = 0; i < options.watchers; ++i) {
    const bool single = i % 2 == 0;
    Watcher::Wishes wishes{single ? absl::StrCat("k", i) : "k", single ? "" : "l"};
    wishes.prev_kv = dice_.Chance(0.5);
    wishes.no_put = dice_.Chance(0.15);
    wishes.no_delete = !wishes.no_put && dice_.Chance(0.2);
    wishes.fragment = dice_.Chance(0.3);
    wishes.progress_notify = dice_.Chance(0.3);
    watchers_.push_back(std::make_unique<Watcher>(std::move(wishes), scheduler_, dice_, nullptr));
    watchers_.back()->on_violation = [this](std::string what) { history_.Violate(std::move(what)); };
  }
  FaultInjector::World world{
      AllMachines(),
      dice_,
      network_,
      [this](Member& member, size_t bytes) {
        if (!member.running()) return;
        large_bytes_ += bytes;
        clients_.front()->PutLarge(member, bytes);
      },
      [this](absl::Duration within) {
        for (auto& client : clients_) client->RenewSome(within);
      },
  };
  faults_ = std::make_unique<FaultInjector>(profile_, std::move(world));
  Operators::World operated{
      AllMachines(),
      [this](raft::NodeId id) -> Member& {
        Member& member = AddMember(id, /*founds=*/false);
        if (healing_) member.SetFaults({});
        return member;
      },
      [this](Member& member) { RetireMember(member); },
      [this](std::string what) { Violate(Checker::kHistory, std::move(what)); },
  };
  operators_ =
      std::make_unique<Operators>(profile_, options.seed * 0xBF58476D1CE4E5B9ull + 3, std::move(operated));
  MakeDrills();
  current_cluster = this;
}

void Cluster::MakeDrills() {
  Drills::World world{
      AllMachines(),
      [this](absl::Duration time) { return RunUntil(scheduler_.now() + time); },
      [this](std::string what) { Violate(Checker::kLiveness, std::move(what)); },
      [this]() -> Member& {
        Member& member = AddMember(raft::NodeId(members_.size() + 1), /*founds=*/false);
        member.SetFaults({});
        return member;
      },
      [this](Member& member) { RetireMember(member); },
      [this] { return operators_->CheckWhole(); },
      network_,
      [this](size_t bytes) { large_bytes_ += bytes; },
  };
  drills_ = std::make_unique<Drills>(options_.seed * 0xFF51AFD7ED558CCDull + 3, profile_.election_timeout,
                                     std::move(world));
}

Machines Cluster::AllMachines() {
  return {scheduler_, members_, [this](Member& member) { StartMember(member); },
          [this](Member& member, bool silent) { CrashMember(member, silent); },
          [this](std::string event) { Note(std::move(event)); }};
}

void Cluster::MakeLateFaults() {
  if (profile_.has(FaultKind::kQuota)) {
    guards_ =
        std::make_unique<Guards>(options_.seed * 0xAEF17502108EF2D9ull + 5, profile_.quota_bytes, scheduler_,
                                 [this](std::string what) { Violate(Checker::kInvariant, std::move(what)); });
  }
  if (profile_.has(FaultKind::kFailedSync)) {
    failed_syncs_ = std::make_unique<FailedSyncs>(options_.seed * 0xD1B54A32D192ED03ull + 5, AllMachines());
  }
  if (profile_.has(FaultKind::kBuilds)) {
    builds_ = std::make_unique<BuildChanges>(options_.seed * 0xCB24D0A5C88C35B3ull + 5, AllMachines());
  }
  if (profile_.has(FaultKind::kOldCopy)) {
    old_copies_ = std::make_unique<OldCopies>(options_.seed * 0x9FB21C651E98DF25ull + 5, AllMachines());
  }
  if (profile_.has(FaultKind::kBadMemory)) {
    bad_memory_ = std::make_unique<BadMemory>(
        options_.seed * 0xD6E8FEB86659FD93ull + 5,
        BadMemory::World{scheduler_, members_, [this](Member& member) { StopWatching(member); },
                         [this] {
                           Member* member = PickRunning();
                           if (member != nullptr) clients_.front()->PutLarge(*member, 8);
                         },
                         [this](std::string event) { Note(std::move(event)); }});
  }
}

void Cluster::MakeServiceClients() {
  const MemberPicker pick = [this] { return PickRunning(); };
  if (profile_.registry) {
    services_ = std::make_unique<RegistryClients>(
        options_.seed * 0xA0761D6478BD642Full + 5, scheduler_, history_, pick,
        RegistryHistory::Terms{profile_.clock_error, profile_.election_timeout,
                               profile_.registry_remove_after_s},
        profile_.election_timeout);
  } else if (profile_.config) {
    services_ = std::make_unique<ConfigClients>(
        options_.seed * 0xE7037ED1A0B428DBull + 5, scheduler_, history_, pick,
        ConfigClients::Options{profile_.clock_error, profile_.config_large_value_bytes, profile_.baking});
  } else if (profile_.health) {
    services_ = std::make_unique<HealthClients>(
        options_.seed * 0x8EBC6AF09C88C6E3ull + 5, scheduler_, history_, pick,
        HealthClients::Options{profile_.clock_error, profile_.election_timeout});
  } else if (profile_.locks) {
    services_ =
        std::make_unique<LockClients>(options_.seed * 0x589965CC75374CC3ull + 5, scheduler_, history_, pick,
                                      LockHistory::Terms{profile_.clock_error, profile_.election_timeout});
  } else if (profile_.users) {
    services_ = std::make_unique<UserClients>(options_.seed * 0xC6A4A7935BD1E995ull + 5, scheduler_, history_,
                                              pick, profile_.election_timeout);
  } else if (profile_.zookeeper) {
    services_ = std::make_unique<ZooKeeperClients>(
        options_.seed * 0x1D8E4E27C47D124Full + 5, scheduler_, history_, pick,
        ZooKeeperHistory::Terms{profile_.clock_error, profile_.has(FaultKind::kQuota)},
        profile_.election_timeout);
  }
}

Cluster::~Cluster() {
  EndMembers();
  current_cluster = nullptr;
}

// While there are clients to hear it.
void Cluster::EndMembers() {
  for (auto& member : members_) {
    if (member->running()) CrashMember(*member, /*silent=*/false);
  }
}

Member& Cluster::AddMember(raft::NodeId id, bool founds) {
  server::NodeOptions options = node_options_;
  options.self = id;
  options.name = absl::StrCat("m", id.value());
  options.incarnation = id.value() + 1000;
  options.found_cluster = founds;
  if (options_.short_memory) options.max_doubled_index_bytes = 0;
  const size_t drawn = (id.value() - 1) % profile_.disks.size();
  members_.push_back(std::make_unique<Member>(scheduler_, network_, dice_, std::move(options),
                                              profile_.disks[drawn], profile_.clock_rates[drawn]));
  Member* member = members_.back().get();
  if (profile_.users) member->login = NewCaller(profile_.workload.user);
  member->on_fatal = [this, member](const absl::Status& reason) {
    if (failed_syncs_ != nullptr && failed_syncs_->OnFatal(*member, reason)) return;
    Violate(Checker::kInvariant,
            absl::StrCat("member ", member->id().value(), " gave up: ", reason.ToString()));
  };
  member->on_leader = [this, member](raft::NodeId leader, raft::Term term) {
    Note(absl::StrCat("member ", member->id().value(), " sees leader ", leader.value(), " in term ",
                      term.value()));
    if (leader == member->id()) faults_->OnLeader(*member);
  };
  member->on_note = [this, member](const std::string& event) {
    Note(absl::StrCat("member ", member->id().value(), " ", event));
  };
  member->on_append = [this, member](const storage::LogWrite& write) {
    invariants_.OnAppend(*member, write);
    if (builds_ != nullptr) builds_->OnAppend(*member, write);
  };
  member->on_send = [this, member](raft::NodeId to, const server::PeerBatch& batch) {
    invariants_.OnSend(*member, to, batch);
  };
  member->on_outdated = [this, member](raft::NodeId by, const std::string& why) {
    if (old_copies_ != nullptr && old_copies_->OnRefused(*member)) return;
    if (member->wiped()) return;  // rightly so: its directory is another one
    Violate(Checker::kInvariant, absl::StrCat("member ", member->id().value(), " is on its own disk, and ",
                                              by.value(), " says: ", why));
  };
  // The limits differ, because the members must agree whichever events are in a tail.
  if (options_.short_memory) member->deletion_bytes = 200 * (id.value() % 3);
  member->on_must_reopen = [this, member] {
    member->loop().Post([this, member] {
      scheduler_.After(absl::ZeroDuration(), [this, member] {
        if (!member->running()) return;
        CrashMember(*member, /*silent=*/false);
        StartMember(*member);
      });
    });
  };
  member->on_open = [this, member] {
    if (services_ != nullptr) services_->OnOpen(*member);
  };
  if (bad_memory_ != nullptr) bad_memory_->Prepare(*member);
  member->on_quarantined = [this, member, of_bad_memory = std::move(member->on_quarantined)] {
    freshness_.ExpectCatchUp(*member);
    if (of_bad_memory) of_bad_memory();
  };
  member->on_removed = [this, member](raft::NodeId by) { OnRemoved(*member, by); };
  observers_.push_back(nullptr);
  return *member;
}

std::vector<Member*> Cluster::Active() {
  std::vector<Member*> active;
  for (auto& member : members_) {
    if (!member->retired()) active.push_back(member.get());
  }
  return active;
}

const Cluster* Cluster::current() { return current_cluster; }

RunReport Cluster::SoFar() const {
  RunReport report = report_;
  report.profile = profile_.Describe();
  report.members = profile_.members;
  report.clients = profile_.clients;
  report.last_events.assign(last_events_.begin(), last_events_.end());
  report.simulated = scheduler_.now();
  report.steps = scheduler_.steps();
  report.digest = scheduler_.digest();
  return report;
}

void Cluster::Heal() {
  Note("faults stop");
  healing_ = true;
  std::vector<Member*> were_down = Active();
  std::erase_if(were_down, [](const Member* member) { return member->running() && !member->paused(); });
  operators_->Mend();
  if (old_copies_ != nullptr) old_copies_->Stop();
  if (failed_syncs_ != nullptr) failed_syncs_->Stop();
  if (guards_ != nullptr) guards_->Stop();
  faults_->Stop();
  if (builds_ != nullptr) builds_->Stop();
  if (bad_memory_ != nullptr) bad_memory_->Stop();
  // With a wrong state among them, the running members rightly stop all writes.
  if (bad_memory_ == nullptr) drills_->KeepMinorityDown(std::move(were_down));
  healed_at_ = scheduler_.now();
  if (services_ != nullptr) services_->Finish();
  if (profile_.has(FaultKind::kQuota)) MakeSpace();
}

RunReport Cluster::Run() {
  for (auto& member : members_) StartMember(*member);
  for (auto& client : clients_) client->Start();
  TendWatchers();
  faults_->Start();
  operators_->Start();
  if (old_copies_ != nullptr) old_copies_->Start();
  if (bad_memory_ != nullptr) bad_memory_->Start();
  if (failed_syncs_ != nullptr) failed_syncs_->Start();
  if (builds_ != nullptr) builds_->Start();
  if (services_ != nullptr) services_->Start();
  if (RunUntil(options_.faulty_time)) {
    Heal();
    const absl::Duration settled =
        std::max(options_.healing_time - absl::Seconds(2), options_.healing_time / 2);
    if (RunUntil(healed_at_ + settled)) AwaitStates();
    if (report_.violation.empty()) CheckLiveness();
    for (auto& client : clients_) client->Finish();
    for (auto& watcher : watchers_) watcher->AskProgress();
    const absl::Duration end = healed_at_ + options_.healing_time + awaited_;
    if (report_.violation.empty() && RunUntil(end - kProgressPatience)) {
      const int64_t shown = Active().front()->store().revision().value();
      if (RunUntil(end)) {
        CheckEqualState();
        CollectWatches(shown);
      }
    }
  }
  CheckHistory();
  // The checks of the services expect no further fault.
  if (profile_.has(FaultKind::kMembers) && services_ == nullptr) {
    operators_->Stop();
    for (int i = 0; i < kChangesInDrills && report_.violation.empty(); ++i) drills_->ChangeMembers();
  }
  if (services_ == nullptr && report_.violation.empty()) drills_->EndureSlowness();
  if (report_.violation.empty()) EndMembers();
  report_ = SoFar();
  report_.revisions = history_.last_revision();
  report_.faults = faults_->counts();
  report_.operators = operators_->counts();
  report_.operators.changes += drills_->changes();
  if (old_copies_ != nullptr) report_.old_copies = old_copies_->counts();
  if (builds_ != nullptr) report_.builds = builds_->counts();
  if (bad_memory_ != nullptr) report_.bad_memory = bad_memory_->counts();
  if (services_ != nullptr) {
    report_.services = services_->counts();
    report_.operations += report_.services.operations;
    report_.acknowledged += report_.services.acknowledged;
  }
  if (history_.has_gap()) ++report_.services.incomplete;
  for (auto& client : clients_) {
    report_.operations += client->operations();
    report_.acknowledged += client->acknowledged();
  }
  for (auto& member : members_) {
    report_.elections += member->elections_won();
    report_.snapshots += member->snapshots_installed();
  }
  report_.full = invariants_.alarms_raised();
  if (guards_ != nullptr) report_.scans = guards_->scans();
  if (failed_syncs_ != nullptr) report_.failed_syncs = failed_syncs_->ended();
  return report_;
}

void Cluster::Note(std::string event) {
  for (char c : event) scheduler_.Fold(static_cast<unsigned char>(c));
  last_events_.push_back(
      absl::StrCat("step ", scheduler_.steps(), " at ", absl::FormatDuration(scheduler_.now()), ": ", event));
  if (last_events_.size() > options_.kept_events) last_events_.pop_front();
}

void Cluster::Violate(Checker checker, std::string what) {
  if (!report_.violation.empty()) return;
  for (auto& member : members_) {
    if (!member->retired()) Note(DescribeMember(*member));
  }
  report_.violation = std::move(what);
  report_.checker = checker;
}

// --- Members ---

void Cluster::StartMember(Member& member) {
  if (member.retired() || member.running()) return;
  // Who founded the cluster alone would found another with an empty disk: it is told that there is one.
  const bool founds = member.founds() && (node_options_.members.size() > 1 || member.lives() == 0);
  if (!founds && !member.has_identity()) {
    if (joining_.insert(member.id()).second) Join(member);
    return;
  }
  StartProcess(member);
}

void Cluster::StartProcess(Member& member) {
  Note(absl::StrCat("member ", member.id().value(), " starts"));
  if (builds_ != nullptr) builds_->BeforeStart(member);
  if (!member.has_identity()) freshness_.ExpectCatchUp(member);
  member.Start();
  invariants_.OnStart(member);
  if (guards_ != nullptr) guards_->OnStart(member);
  if (services_ != nullptr) services_->OnStart(member);
  if (!member.suspect()) Observe(member);
}

void Cluster::Observe(Member& member) {
  auto& observer = observers_[member.id().value() - 1];
  observer = std::make_unique<Watcher>(Watcher::Wishes{std::string(1, '\0'), std::string(1, '\0')},
                                       scheduler_, dice_, [this](int64_t revision, const Changes& changes) {
                                         history_.OnEvents(revision, changes, scheduler_.now());
                                       });
  // From what nobody has shown yet on: the one that would have shown it may have died just then.
  const int64_t wanted = std::min(history_.last_revision(), member.store().revision().value()) + 1;
  const int64_t oldest = member.store().compact_revision().value();
  if (oldest > wanted) history_.GoneBefore(oldest);
  observer->Connect(member, std::max(wanted, oldest));
}

void Cluster::CrashMember(Member& member, bool silent) {
  Note(absl::StrCat("member ", member.id().value(), silent ? " loses power" : " is killed"));
  StopWatching(member);
  if (services_ != nullptr) services_->OnEnd(member);
  if (guards_ != nullptr) guards_->OnEnd(member);
  const uint64_t taken = options_.taken_bytes != nullptr ? options_.taken_bytes() : 0;
  member.Crash(silent);
  if (taken != 0) CheckFreed(member, taken - std::min(taken, options_.taken_bytes()));
  if (old_copies_ != nullptr) old_copies_->OnCrashed(member);
}

void Cluster::StopWatching(Member& member) {
  auto& observer = observers_[member.id().value() - 1];
  if (observer != nullptr) history_.Add(observer->TakeLog());
  observer.reset();
  for (auto& watcher : watchers_) {
    if (watcher->member() == &member) watcher->Disconnect();
  }
}

void Cluster::RetireMember(Member& member) {
  if (member.running()) CrashMember(member, /*silent=*/false);
  Note(absl::StrCat("member ", member.id().value(), " is no more"));
  member.Retire();
}

void Cluster::Join(Member& member) {
  if (member.retired()) return;
  std::vector<Member*> others;
  for (auto& other : members_) {
    if (other->running() && !other->paused() && other->has_identity()) others.push_back(other.get());
  }
  if (!others.empty()) {
    Member& asked = *others[dice_.Below(others.size())];
    std::vector<server::MemberInfo> known;
    bool named = false;
    bool has_run = false;
    for (const internal::MemberRecord& record : asked.store().Members()) {
      if (record.removed()) continue;
      server::MemberInfo& info = known.emplace_back();
      info.id = raft::NodeId(record.member_id());
      info.name = record.name();
      info.peer_urls.assign(record.peer_urls().begin(), record.peer_urls().end());
      info.role = server::RoleOf(record);
      named = named || info.id == member.id();
      has_run = has_run || (info.id == member.id() && record.incarnation() != 0);
    }
    // As server/joining says: with an empty disk it is not the one that ran before.
    if (has_run) {
      Note(absl::StrCat("member ", member.id().value(), " may not join as whom it was"));
      joining_.erase(member.id());
      return;
    }
    if (named) {
      joining_.erase(member.id());
      member.SetMembers(std::move(known));
      return StartProcess(member);
    }
  }
  scheduler_.After(kJoinPause, [this, &member] { Join(member); });
}

// It may still be in the middle of something: it ends in a turn of its own.
void Cluster::OnRemoved(Member& member, raft::NodeId by) {
  Note(absl::StrCat("member ", member.id().value(), " hears from ", by.value(), " that it has been removed"));
  last_removal_ = scheduler_.now();
  // (Who said so may have lost its disk since, and with it the table.)
  const bool removed = !members_[by.value() - 1]->running() ||
                       std::any_of(members_.begin(), members_.end(), [&](const auto& judge) {
                         if (!judge->running()) return false;
                         const std::vector<internal::MemberRecord> table = judge->store().Members();
                         return std::any_of(table.begin(), table.end(), [&](const auto& record) {
                           return record.member_id() == member.id().value() && record.removed();
                         });
                       });
  if (!removed) {
    Violate(Checker::kInvariant,
            absl::StrCat("member ", member.id().value(),
                         " was told that it has been removed, and nobody has removed it"));
  }
  scheduler_.After(absl::ZeroDuration(), [this, &member] {
    if (!member.retired()) RetireMember(member);
  });
}

Member* Cluster::PickRunning() {
  std::vector<Member*> running;
  // Clients know whom to talk to; now and then they ask one that does not vote.
  const bool voters_only = profile_.has(FaultKind::kMembers) && !dice_.Chance(0.15);
  for (auto& member : members_) {
    if (!member->running() || member->suspect()) continue;
    if (!voters_only || member->configuration().IsVoter(member->id()) ||
        member->node().role() == server::MemberRole::kObserver)
      running.push_back(member.get());
  }
  return running.empty() ? nullptr : running[dice_.Below(running.size())];
}

// --- Watchers ---

void Cluster::TendWatchers() {
  for (auto& member : members_) {
    // Its state is right again.
    const bool unseen = observers_[member->id().value() - 1] == nullptr;
    if (bad_memory_ != nullptr && unseen && member->running() && !member->suspect()) Observe(*member);
  }
  for (auto& observer : observers_) {
    // What it needs next was compacted away: in the snapshot that its member received, or as soon as it was
    // applied.
    if (observer == nullptr || !observer->cancelled()) continue;
    Member& member = *members_[static_cast<size_t>(&observer - observers_.data())];
    if (member.paused()) continue;
    history_.Add(observer->TakeLog());
    history_.GoneBefore(member.store().compact_revision().value());
    observer->Connect(member, member.store().compact_revision().value());
  }
  for (auto& watcher : watchers_) {
    if (watcher->cancelled()) history_.Add(watcher->TakeLog());
    if (!watcher->connected()) {
      Member* member = PickRunning();
      if (member != nullptr && !member->paused()) watcher->Connect(*member, StartOfWatch(*member));
    } else if (dice_.Chance(0.02)) {
      watcher->Disconnect();
      if (dice_.Chance(0.3)) {
        // A watch that somebody else begins, from the past or the future.
        history_.Add(watcher->TakeLog());
        watcher->Forget();
      }
    } else if (dice_.Chance(0.2)) {
      watcher->AskProgress();
    }
  }
  scheduler_.After(kWatcherCare, [this] { TendWatchers(); });
}

// From now on, from the past, or from a revision to come.
int64_t Cluster::StartOfWatch(Member& member) {
  const int64_t revision = member.store().revision().value();
  const int64_t compacted = member.store().compact_revision().value();
  switch (dice_.Below(5)) {
    case 0:
      return std::max({int64_t{1}, compacted, revision - static_cast<int64_t>(dice_.Below(200))});
    case 1:
      return revision + 2 + static_cast<int64_t>(dice_.Below(20));
    case 2:
      return std::max<int64_t>(1, compacted);  // the first revision that can be asked for
    default:
      return revision + 1;
  }
}

void Cluster::CollectWatches(int64_t shown) {
  const int64_t last = Active().front()->store().revision().value();
  for (auto& observer : observers_) {
    if (observer == nullptr) continue;  // of a member that is no more
    if (observer->connected() && observer->next_revision() <= shown && history_.last_known() < shown) {
      Violate(Checker::kLiveness,
              absl::StrCat("a watch of everything stands at ", observer->next_revision() - 1, " of ", shown));
    }
    history_.Add(observer->TakeLog());
  }
  for (auto& watcher : watchers_) {
    // One that begins in the future has its answer then.
    const bool begun = watcher->next_revision() <= shown + 1;
    const auto asked = watcher->progress_asked_at();
    if (begun && asked.has_value() && scheduler_.now() - *asked > kProgressPatience) {
      Violate(Checker::kLiveness, absl::StrCat("a watch at ", watcher->next_revision() - 1, " of ", last,
                                               " has no progress mark since ", absl::FormatDuration(*asked)));
    }
    history_.Add(watcher->TakeLog());
  }
}

}  // namespace cairn::sim
