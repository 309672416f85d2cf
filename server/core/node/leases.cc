#include "server/core/node/leases.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace cairn::server {
namespace {

constexpr absl::Duration kExpiriesPerEntry = absl::Milliseconds(10);
constexpr size_t kClearsPerEntry = 1000;

// Turns an error that concerns only this leader into kNotLeader, so that the caller asks the next leader.
ClientError ForLeaseCallers(ClientError error) {
  const bool only_here = error == ClientError::kCorrupt || error == ClientError::kNotSupportedForLearner ||
                         error == ClientError::kLeaderChanged;
  return only_here ? ClientError::kNotLeader : error;
}

}  // namespace

Leases::Leases(NodeContext& context, Peers& peers, CommandQueue& commands, Reads& reads,
               uint64_t first_call_id)
    : NodePart(context),
      peers_(peers),
      commands_(commands),
      reads_(reads),
      calls_(first_call_id, {options_.max_waiting, options_.time_limit(), options_.election_timeout}) {}

void Leases::Ask(const Caller& caller, storage::LeaseId id, bool keep_alive, Kernel::LeaseDone done) {
  if (const ClientError error = reads_.BarrierRefusal(); error != ClientError::kOk)
    return done({.error = error});
  calls_.Add(id, keep_alive, std::move(done), loop_.Now(), caller);
  context_.ScheduleDrive();
}

void Leases::Drive() {
  const raft::NodeId leader = raft_.leader();
  if (!calls_.has_unsent() || !peers_.IsSelfOrUp(leader)) return;
  std::vector<LeaseCall> calls = calls_.TakeUnsent(loop_.Now());
  if (leader != self()) {
    std::vector<LeaseCall>& outbox = peers_.OutboxOf(leader).lease_calls;
    outbox.insert(outbox.end(), calls.begin(), calls.end());
    return;
  }
  AnswerAtLeader(std::move(calls),
                 context_.lifetime.Guard([this](const LeaseAnswer& answer) { calls_.OnAnswer(answer); }));
  reads_.StartRound();
}

void Leases::AnswerAtLeader(std::vector<LeaseCall> calls, Answer answer) {
  if (calls.empty()) return;
  if (!is_leader()) {
    for (const LeaseCall& call : calls) answer({.call_id = call.call_id, .error = ClientError::kNotLeader});
    return;
  }
  reads_.Barrier([this, calls = std::move(calls), answer = std::move(answer)](ClientError error) {
    std::vector<LateRenewal> late;
    for (const LeaseCall& call : calls) {
      const storage::LeaseId id(call.lease_id);
      // The term can end in the same turn that confirms the round.
      if (error != ClientError::kOk || !CountsTime()) {
        answer({.call_id = call.call_id,
                .error = error != ClientError::kOk ? ForLeaseCallers(error) : ClientError::kNotLeader});
      } else if (call.keep_alive) {
        KeepAliveAtLeader(call.call_id, id, answer, &late);
        if (late.size() == kClearsPerEntry) ClearRemainders(std::exchange(late, {}), answer);
      } else {
        const Lessor::Time time = lessor_.TimeToLive(id);
        answer({.call_id = call.call_id, .ttl_s = time.ttl_s, .granted_ttl_s = time.granted_ttl_s});
      }
    }
    if (!late.empty()) ClearRemainders(std::move(late), answer);
  });
}

void Leases::KeepAliveAtLeader(uint64_t call_id, storage::LeaseId id, const Answer& answer,
                               std::vector<LateRenewal>* late) {
  const Lessor::Renewal renewal = lessor_.Renew(id);
  if (renewal.ttl_s > 0 && !IsInternal(id)) ++renewed_;
  const LeaseAnswer result{.call_id = call_id, .ttl_s = renewal.ttl_s, .granted_ttl_s = renewal.ttl_s};
  if (!renewal.needs_clear) return answer(result);
  late->push_back({id, result});
}

// A new leader would count from the shorter remainders in the log. The answers wait until they are cleared.
void Leases::ClearRemainders(std::vector<LateRenewal> late, const Answer& answer) {
  const raft::Term term = lessor_.term();
  internal::Command command;
  command.mutable_lease_checkpoint()->set_term(term.value());
  for (const LateRenewal& each : late)
    command.mutable_lease_checkpoint()->add_leases()->set_id(each.id.value());
  commands_.Propose(
      std::move(command), [this, term, late = std::move(late), answer](storage::Result&& applied) mutable {
        // Stopped writes affect every leader.
        const bool everywhere =
            applied.error == ClientError::kCorrupt && commands_.gate() == CommandQueue::Gate::kWritesStopped;
        ClientError error = everywhere ? applied.error : ForLeaseCallers(applied.error);
        // The store ignores the checkpoint in a later term, so the caller must ask again.
        const bool term_over = applied.error == ClientError::kOk && store().applied_term() != term;
        if (term_over) error = ClientError::kNotLeader;
        for (LateRenewal& each : late) {
          each.answer.error = error;
          answer(each.answer);
        }
      });
}

// The applier can pause only between entries, so each entry gets a few milliseconds of work. The rest of a
// mass expiry waits in the lessor, and not in the log ahead of other writes.
bool Leases::ProposeExpiries() {
  if (store().applied_index() < full_until_ && full_in_ == raft_.term()) return true;
  absl::Duration in_tick;
  for (std::vector<storage::LeaseId> expired = lessor_.TakeExpired(); !expired.empty();
       expired = lessor_.TakeExpired()) {
    for (std::span<const storage::LeaseId> left = expired; !left.empty();) {
      if (in_tick >= options_.heartbeat_interval / 2) {
        full_until_ = raft_.last_index();
        full_in_ = raft_.term();
        lessor_.ExpiryRefused(left);
        return true;
      }
      internal::Command command;
      command.mutable_lease_expire()->set_term(raft_.term().value());
      size_t count = 0;
      for (const absl::Duration full = in_tick + kExpiriesPerEntry; count < left.size() && in_tick < full;
           ++count) {
        command.mutable_lease_expire()->add_ids(left[count].value());
        in_tick += store().EstimateExpiry(left[count]);
      }
      if (!commands_.AppendNow(command)) {
        lessor_.ExpiryRefused(left);
        return false;
      }
      for (const storage::LeaseId id : left.first(count)) expired_ += IsInternal(id) ? 0 : 1;
      left = left.subspan(count);
    }
  }
  return true;
}

void Leases::NoteLostMembers() {
  std::set<raft::NodeId> present;
  for (const raft::PeerStatus& peer : raft_.peers()) {
    if (peer.active && peers_.IsUp(peer.id)) present.insert(peer.id);
  }
  if (!std::ranges::includes(present, present_) && lessor_.policy() != nullptr)
    lessor_.policy()->OnMemberLost();
  present_ = std::move(present);
}

void Leases::ReportSilence() {
  const size_t awaited = lessor_.awaited();
  if (std::exchange(has_reported_silence_, awaited > 0) != (awaited > 0)) observer_.OnMassSilence(awaited);
}

void Leases::Expire() {
  ReportSilence();
  if (!CountsTime() || lessor_.lease_count() == 0) return present_.clear();
  NoteLostMembers();
  lessor_.ClassifySome();
  // Time counts only while a quorum keeps confirming this leader.
  if (!reads_.barriers().wants_round()) reads_.Barrier([](ClientError) {});
  if (raft_.transferring() || commands_.gate() == CommandQueue::Gate::kWritesStopped) return;
  if (!ProposeExpiries()) return;
  for (std::vector<Lessor::Remaining> due = lessor_.TakeCheckpoints(); !due.empty();
       due = lessor_.TakeCheckpoints()) {
    internal::Command command;
    command.mutable_lease_checkpoint()->set_term(raft_.term().value());
    for (const Lessor::Remaining& lease : due) {
      auto* remaining = command.mutable_lease_checkpoint()->add_leases();
      remaining->set_id(lease.id.value());
      remaining->set_remaining_ttl_s(lease.remaining_ttl_s);
    }
    if (!commands_.AppendNow(command)) return lessor_.CheckpointRefused(due);
  }
}

void Leases::OnReadState(const raft::ReadState& state) {
  const std::optional<absl::Duration> began = reads_.barriers().RoundBegan(state.context);
  if (state.ok && began.has_value() && CountsTime()) lessor_.QuorumConfirmed(*began);
}

void Leases::OnApplied(std::span<const storage::LeaseChange> changes,
                       std::optional<absl::Duration> led_until) {
  for (const storage::LeaseChange& change : changes) {
    if (IsInternal(change.id)) continue;
    if (change.kind == storage::LeaseChange::Kind::kGranted) ++granted_;
    if (change.kind == storage::LeaseChange::Kind::kRemoved) ++removed_;
  }
  if (!changes.empty()) lessor_.OnLeaseChanges(changes);
  if (!is_leader() || lessor_.leading() || !TermIsApplied()) return;
  lessor_.BecomeLeader(raft_.term(), store().AllLeases(),
                       led_until ? loop_.Now() - *led_until : absl::InfiniteDuration());
}

void Leases::AddTo(KernelStats* stats) const {
  stats->leases = store().lease_count();
  stats->leases_granted = granted_;
  stats->leases_removed = removed_;
  stats->leases_renewed = renewed_;
  stats->leases_expired = expired_;
  stats->lease_calls_waiting = calls_.waiting();
  stats->awaited_instances = lessor_.awaited();
}

}  // namespace cairn::server
