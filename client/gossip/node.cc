#include "client/gossip/node.h"

#include <algorithm>
#include <utility>

#include "client/gossip/isolation.h"
#include "client/gossip/prober.h"
#include "client/gossip/record_pulls.h"
#include "client/gossip/repairs.h"
#include "client/gossip/rumours.h"
#include "client/gossip/suspicions.h"

namespace cairn::gossip {
namespace {

// If no peer knows the pool, as when all start together, it is complete after this time without a newcomer.
constexpr Millis kSettleTime = 5 * kSecond;
// A gap between two calls that shows that the process did not run.
constexpr Millis kShortPause = 400;
constexpr size_t kContactsWhileAlone = 4;

}  // namespace

// Everything that a long pause drops.
struct Node::Run {
  Run(const std::string& id, const Claim& claim, balance::Random& random, Millis now)
      : table(id, claim, random.Next()),
        outbox(table, now),
        rumours(table, outbox, random),
        prober(table, outbox, rumours, random, now),
        suspicions(table, outbox),
        repairs(table, outbox, random),
        pulls(table, outbox, rumours, random),
        isolation(now),
        started_at(now),
        grown_at(now) {}

  Table table;
  Outbox outbox;
  Rumours rumours;
  Prober prober;
  Suspicions suspicions;
  Repairs repairs;
  RecordPulls pulls;
  Isolation isolation;
  bool ready = false;
  bool has_new_loss = false;
  Millis started_at;
  Millis grown_at;
  Millis ready_at = 0;
  Millis next_contact = 0;
  Millis next_isolation_update = 0;
  Millis next_forgetting = 0;
};

Node::Node(const NodeOptions& options, Millis now) : random_(options.seed), now_(now) {
  StartRun(options.id, options.first_version, options.record);
}

Node::~Node() = default;

void Node::StartRun(const std::string& id, uint64_t version, std::string record) {
  const auto run = static_cast<uint32_t>(1 + random_.Below(UINT32_MAX));
  const Claim claim{version, ALIVE, run, HashOf(record), static_cast<uint32_t>(record.size())};
  run_ = std::make_unique<Run>(id, claim, random_, now_);
  run_->table.SetRecord(run_->table.self(), std::move(record));
  run_->rumours.Spread(id, /*with_record=*/true);
}

void Node::SetJoin(std::vector<std::string> join) {
  std::erase(join, table().self().id);
  if (join != join_) run_->next_contact = 0;
  join_ = std::move(join);
}

void Node::Remember(Remembered remembered) { remembered_ = std::move(remembered); }

void Node::Move(const std::string& id, Millis now) {
  AdvanceClock(now);
  const std::string old_id = table().self().id;
  if (id == old_id) return;
  std::erase(join_, id);
  if (!ready() && table().peer_count() == 0) return Restart(id);
  run_->table.MoveSelf(id, now);
  run_->prober.AbandonProbe();
  run_->next_contact = 0;
  run_->rumours.Spread(old_id, /*with_record=*/false);
  run_->rumours.Spread(id, /*with_record=*/true);
}

void Node::SetRecord(std::string record, Millis now) {
  AdvanceClock(now);
  const Member& self = table().self();
  if (*self.record == record) return;
  Announce({self.version + 1, self.state, self.run, HashOf(record), static_cast<uint32_t>(record.size())},
           /*with_record=*/true);
  run_->table.SetRecord(self, std::move(record));
  run_->rumours.SendRound(now_);
}

void Node::Leave(Millis now) {
  AdvanceClock(now);
  Claim claim = table().self().claim();
  ++claim.version;
  claim.state = LEFT;
  Announce(claim, /*with_record=*/false);
  run_->rumours.SendRound(now_);
}

void Node::Announce(Claim claim, bool with_record) {
  run_->rumours.Spread(run_->table.Put(table().self().id, claim, now_)->id, with_record);
}

void Node::AdvanceClock(Millis now) {
  const Millis gap = now - now_;
  now_ = now;
  if (gap > kLongestPause && table().self().state == ALIVE) {
    Restart(std::string(table().self().id));
  } else if (gap > kShortPause) {
    run_->prober.AbandonProbe();
    run_->isolation.NoteHeard(now);
  }
  run_->outbox.Refill(now);
}

// Drops the table, and learns the pool again.
void Node::Restart(const std::string& id) {
  const Member self = table().self();
  dropped_.merge(run_->table.TakeChanged());
  Remembered known;
  table().ForEach([&](const Member& member) {
    dropped_.insert(member.id);
    if (member.id == self.id || member.state == LEFT) return;
    known.ids.push_back(member.id);
    known.peer_count += member.IsLive() || Holds(member) ? 1 : 0;
  });
  if (!known.ids.empty() && (ready() || remembered_.ids.empty())) remembered_ = std::move(known);
  StartRun(id, self.version + 1, *self.record);
}

void Node::Tick(Millis now) {
  AdvanceClock(now);
  Run& run = *run_;
  if (run.table.self().state == LEFT) return run.rumours.SendRound(now);
  if (const Member* failed = run.prober.Tick(now)) {
    SetState(*failed, SUSPECT);
    const std::string& accuser = run.table.self().id;
    if (run.suspicions.Accuse(*failed, accuser, now)) run.rumours.Spread(failed->id, false, accuser);
    run.outbox.TellAbout(*failed, failed->run);
  }
  for (const Member* dead : run.suspicions.Tick(now)) {
    SetState(*dead, DEAD);
    run.rumours.Spread(dead->id, /*with_record=*/false);
  }
  if (now >= run.next_contact) ContactMissing();
  if (!run.ready) UpdateReady();
  run.pulls.Advance(now);
  run.rumours.SendRound(now);
  if (run.has_new_loss || (now >= run.next_isolation_update && run.isolation.NeedsUpdate(now))) {
    run.isolation.Update(run.table, now);
    run.has_new_loss = false;
    run.next_isolation_update = now + kSecond;
  }
  if (now >= run.next_forgetting) {
    run.table.ForgetLostBefore(now - kForgetAfter);
    run.next_forgetting = now + kMinute;
  }
}

void Node::SetState(const Member& member, State state) {
  if (member.state == state) return;
  Claim claim = member.claim();
  claim.state = state;
  run_->table.Put(member.id, claim, now_);
  run_->has_new_loss = true;
}

// Joins the pool, and finds the other side again after a partition.
void Node::ContactMissing() {
  const size_t peers = table().peer_count();
  std::vector<const std::string*> join;
  for (const std::string& id : join_) {
    const Member* member = table().Find(id);
    if (member == nullptr || !member->IsLive()) join.push_back(&id);
  }
  std::vector<const std::string*> others;
  table().ForEach([&](const Member& member) {
    if (member.state == DEAD) others.push_back(&member.id);
  });
  if (peers == 0 || !ready()) {
    for (const std::string& id : remembered_.ids) {
      const Member* member = table().Find(id);
      if (member == nullptr || member->state == LEFT) others.push_back(&id);
    }
  }
  for (std::vector<const std::string*>* ids : {&join, &others}) {
    for (size_t i = 0; i < (peers == 0 ? kContactsWhileAlone : 1) && !ids->empty(); ++i) {
      std::swap((*ids)[random_.Below(ids->size())], ids->back());
      run_->outbox.Knock(*ids->back());
      ids->pop_back();
    }
  }
  // The pool as a whole then calls about once a second, up to 30 agents.
  run_->next_contact = now_ + static_cast<Millis>(std::min<size_t>(peers + 1, 30)) * kSecond;
}

void Node::UpdateReady() {
  Run& run = *run_;
  const bool is_first = join_.empty() && run.table.peer_count() == 0;
  const bool is_settled = (run.repairs.has_completed() || is_first) && now_ - run.grown_at >= kSettleTime;
  const bool waits = misses_remembered();
  run.ready = (run.repairs.has_learnt_pool() || is_settled) && run.pulls.idle() && !waits;
  run.ready_at = now_;
  // A former peer may have moved to another pool by the time this agent is alone again.
  if (run.ready && run.table.peer_count() > 0) remembered_ = {};
  if (run.ready || (run.repairs.has_learnt_pool() && !waits)) return;
  for (const Member* peer : run.table.RandomPeers(1, random_)) run.repairs.Start(peer->id, peer->run, now_);
}

// An established peer would hold the missing agents if it had lost them lately. So the pool has shrunk.
bool Node::misses_remembered() const {
  const Run& run = *run_;
  return !run.ready && 2 * run.table.peer_count() < remembered_.peer_count &&
         now_ - run.started_at < kHoldTime && !run.repairs.has_learnt_from_established();
}

void Node::Receive(const Message& message, Millis now) {
  AdvanceClock(now);
  if (message.from() == table().self().id) return;
  if (message.to_run() != table().self().run) {
    if (!message.has_hello()) SendOwnEntry(message, /*hello=*/true);
    return;
  }
  run_->isolation.NoteHeard(now);
  MergeAll(message.rumours(), message, Source::kRumour);
  Dispatch(message);
  CheckSender(message);
  run_->pulls.Advance(now);
  run_->rumours.SendRound(now);
}

void Node::Dispatch(const Message& message) {
  Run& run = *run_;
  switch (message.kind_case()) {
    case Message::kPing:
      return run.prober.OnPing(message);
    case Message::kAck:
      run.prober.OnAck(message.ack());
      return run.repairs.OnAck(message, now_);
    case Message::kPingFor:
      return run.prober.OnPingFor(message, now_);
    case Message::kNack:
      return run.prober.OnNack(message.nack());
    case Message::kHello:
      return run.repairs.Start(message.from(), message.from_run(), now_);
    case Message::kRepair:
      return run.repairs.OnRepair(message, run.ready,
                                  run.ready && now_ - run.ready_at >= kHoldTime && !degraded());
    case Message::kRepairAnswer:
      MergeAll(message.repair_answer().entries(), message, Source::kRepair);
      return run.repairs.OnAnswer(message.repair_answer());
    case Message::kPull:
      return run.pulls.OnPull(message);
    case Message::kPart:
      return run.pulls.OnPart(message, now_);
    case Message::KIND_NOT_SET:
      return;
  }
}

// The sender is evidently alive. If the table says otherwise, only the sender can correct it.
void Node::CheckSender(const Message& message) {
  const Member* sender = table().Find(message.from());
  if (sender == nullptr) {
    // A full table would knock after each Hello, without end.
    if (!message.has_hello()) run_->outbox.Knock(message.from());
  } else if (sender->state == DEAD || sender->run != message.from_run()) {
    run_->outbox.TellAbout(*sender, message.from_run());
  }
}

void Node::SendOwnEntry(const Message& to_answer, bool hello) {
  Message answer;
  if (hello) answer.mutable_hello();
  *answer.add_rumours() = EntryOf(table().self(), /*with_record=*/hello);
  run_->outbox.Send(to_answer.from(), to_answer.from_run(), std::move(answer));
}

void Node::MergeAll(const google::protobuf::RepeatedPtrField<Entry>& entries, const Message& message,
                    Source source) {
  bool must_answer = false;
  for (const Entry& entry : entries) {
    if (entry.agent() == table().self().id) {
      must_answer |= Refute(entry);
    } else {
      Merge(entry, message.from(), source);
    }
  }
  if (must_answer) SendOwnEntry(message, /*hello=*/false);
}

// Returns true if the sender should get this agent's entry.
bool Node::Refute(const Entry& entry) {
  Claim own = table().self().claim();
  if (ClaimOf(entry) == own) return false;
  const bool is_accusation = entry.state() == SUSPECT || entry.state() == DEAD;
  if (entry.version() < own.version) return is_accusation || entry.run() != own.run;
  if (is_accusation && entry.run() == own.run) run_->prober.NoteRefutation();
  own.version = entry.version() + 1;
  Announce(own, /*with_record=*/entry.digest() != own.digest);
  return true;
}

void Node::Merge(const Entry& entry, const std::string& sender, Source source) {
  const Member* known = table().Find(entry.agent());
  const Claim claim = ClaimOf(entry);
  const bool says_live = claim.state == ALIVE || claim.state == SUSPECT;
  if (known == nullptr && !says_live) return;
  if (known != nullptr && claim < known->claim()) {
    // The sender may be on the other side of a healed partition.
    if (source == Source::kRepair && known->state == DEAD && claim.state == ALIVE) {
      run_->outbox.TellAbout(*known, claim.run);
    }
    return;
  }
  if (known != nullptr && claim.state == DEAD) return MergeDeath(*known, entry, sender, source);
  // A suspicion is no sign of life. Otherwise agents would pass a crashed member to each other for minutes.
  if (known != nullptr && !known->IsLive() && claim.state == SUSPECT) return;
  // A newcomer learns the whole pool by repair, which is no news to the others.
  const bool spread = source == Source::kRumour || (known != nullptr && claim.state != SUSPECT);
  const Member* member = Store(entry, claim, sender, spread);
  if (member == nullptr || claim.state != SUSPECT) return;
  if (run_->suspicions.Accuse(*member, entry.accuser(), now_) && spread) {
    run_->rumours.Spread(member->id, /*with_record=*/false, entry.accuser());
  }
}

// The sender may have been cut off from the member, so its word only starts a suspicion.
void Node::MergeDeath(const Member& known, const Entry& entry, const std::string& sender, Source source) {
  Claim claim = ClaimOf(entry);
  if (!known.IsLive()) {
    if (claim != known.claim()) run_->table.Put(known.id, claim, now_);
    return;
  }
  claim.state = SUSPECT;
  Store(entry, claim, sender, /*spread=*/source == Source::kRumour);
  run_->suspicions.NoteReportedDeath(known, now_);
}

// Returns nullptr if the table is full.
const Member* Node::Store(const Entry& entry, const Claim& claim, const std::string& sender, bool spread) {
  Run& run = *run_;
  const Member* member = run.table.Find(entry.agent());
  const bool is_news = member == nullptr || member->claim() != claim;
  if (member == nullptr) run.grown_at = now_;
  if (is_news) member = run.table.Put(entry.agent(), claim, now_);
  if (member == nullptr) return nullptr;
  run.has_new_loss |= is_news && claim.state == SUSPECT;
  const bool lacks_record = member->IsLive() && !member->HasCurrentRecord();
  if (lacks_record && entry.record().size() != entry.size()) {
    if (is_news) run.pulls.Want(*member, sender, spread);
    return member;
  }
  if (lacks_record) run.table.SetRecord(*member, entry.record());
  if (spread && (is_news || lacks_record)) run.rumours.Spread(member->id, lacks_record, entry.accuser());
  return member;
}

std::vector<Outgoing> Node::TakeOutgoing() { return run_->outbox.Take(); }

const Table& Node::table() const { return run_->table; }

std::set<std::string> Node::TakeChanged() {
  std::set<std::string> changed = run_->table.TakeChanged();
  changed.merge(std::exchange(dropped_, {}));
  return changed;
}

bool Node::ready() const { return run_->ready; }

bool Node::hears_nobody() const { return run_->isolation.HearsNobody(now_); }

bool Node::degraded() const { return run_->isolation.degraded(); }

bool Node::Holds(const Member& member) const { return run_->isolation.Holds(member); }

}  // namespace cairn::gossip
