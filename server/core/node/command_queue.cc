#include "server/core/node/command_queue.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "server/core/node/member_changes.h"
#include "storage/tables/all/all_tables.h"

namespace cairn::server {
namespace {

// The limit for unsent commands of this member, and again for those that followers have forwarded.
constexpr size_t kMaxQueuedBytes = 64 << 20;
// A key in a command's ranges takes about as long as so many bytes of puts.
constexpr size_t kWorkOfKey = 16;
// From so many keys on, the time of applying a command counts in its caller's usage.
constexpr uint64_t kTimedKeys = 100;

// A learner proposes only reports about itself and its clients, and the compaction that ends its alarm.
bool LearnerMayPropose(const internal::Command& command, const storage::TableCommand* table) {
  return command.has_member_attributes() || command.has_alarm_change() || command.has_lease_expire() ||
         command.has_lease_checkpoint() || command.has_compact() ||
         (table != nullptr && table->IsMembersReport());
}

// These commands end what a caller holds, or let an operator log in and repair an overloaded cluster.
bool IsUrgentCommand(const internal::Command& command, const storage::TableCommand* table) {
  if (table != nullptr) return table->IsUrgent();
  return !command.has_put() && !command.has_txn() && !command.has_delete_range() &&
         !command.has_lease_grant();
}

// A leader approves a change of members for its own term. ZooKeeper's sessions get a new timeout with each
// term, and a member repeats its own commands if they still make sense.
Proposals::Repeat RepeatOf(const Caller& caller, const internal::Command& command) {
  const bool belongs_to_term = command.has_member_change() || command.has_zookeeper() || caller.is_member();
  return belongs_to_term ? Proposals::Repeat::kNever : Proposals::Repeat::kOnce;
}

// A deletion or a deregistration is still useful after its client has gone.
Proposals::IfAbandoned IfAbandonedOf(const internal::Command& command) {
  const bool puts = command.has_put() ||
                    std::ranges::any_of(command.txn().success(), &etcdserverpb::RequestOp::has_request_put);
  return puts ? Proposals::IfAbandoned::kDrop : Proposals::IfAbandoned::kSend;
}

// Protobuf serializes a string that is not UTF-8, but no member could parse it again. Such strings can come
// from URLs.
bool CanBeRead(const internal::Command& command, const std::string& bytes) {
  switch (command.request_case()) {
    case internal::Command::kPut:
    case internal::Command::kDeleteRange:
    case internal::Command::kTxn:
    case internal::Command::kCompact:
    case internal::Command::kLeaseGrant:
    case internal::Command::kLeaseRevoke:
    case internal::Command::kLeaseExpire:
    case internal::Command::kLeaseCheckpoint:
      return true;  // These frequent commands have no string fields.
    default:
      // WriteChecks has parsed a table's command already.
      return storage::IsTableCommand(command) || internal::Command().ParseFromString(bytes);
  }
}

}  // namespace

CommandQueue::CommandQueue(NodeContext& context, Peers& peers, const LogWriter& log_writer,
                           const UpgradeTracker& upgrades, uint64_t first_request_id)
    : NodePart(context),
      peers_(peers),
      log_writer_(log_writer),
      upgrades_(upgrades),
      proposals_(self(), first_request_id,
                 {.time_limit = options_.time_limit(), .window_commands = options_.write_window}) {}

ClientError CommandQueue::MemberRefusal(const internal::Command& command,
                                        const storage::TableCommand* table) const {
  using enum ClientError;
  if (context_.stopped) return kStopped;
  if (gate_ != Gate::kOpen && !GateAllows(command)) return kCorrupt;
  return learner_ && !LearnerMayPropose(command, table) ? kNotSupportedForLearner : kOk;
}

ClientError CommandQueue::Refusal(Write& write) {
  using enum ClientError;
  if (context_.stopped) return kStopped;
  internal::Command& command = write.command;
  write.is_urgent = IsUrgentCommand(command, write.table) || write.caller.is_member();
  const uint64_t unapplied = raft_.commit() - store().applied_index();
  if (!write.is_repair && unapplied > (write.is_urgent ? 2 : 1) * options_.max_unapplied_entries)
    return kTooManyRequests;
  // If commands are held, Add() makes room instead.
  const bool is_full =
      proposals_.waiting() >= options_.max_waiting || proposals_.queued_bytes() >= kMaxQueuedBytes;
  if (is_full && !proposals_.has_held()) return kTooManyRequests;
  AddSource(write.caller, command);
  write.bytes = Serialize(write.caller, command);
  command.clear_source();
  // The actor and the source do not count, so that neither a login nor an address makes a request too large.
  if (write.bytes.size() > options_.max_request_bytes && command.ByteSizeLong() > options_.max_request_bytes)
    return kRequestTooLarge;
  return CanBeRead(command, write.bytes) ? kOk : kNotUtf8;
}

// The follower has made the other checks.
ClientError CommandQueue::RefusalOfForwarded(raft::Term term, const std::string& batch) const {
  using enum ClientError;
  if (context_.stopped) return kStopped;
  if (!is_leader() || raft_.term() != term) return kLeaderChanged;
  if (gate_ != Gate::kOpen) {
    internal::CommandBatch parsed;
    const auto allows = [this](const internal::Command& command) { return GateAllows(command); };
    // A quarantined leader is about to hand over, so the caller may try again.
    if (!parsed.ParseFromString(batch) || !std::ranges::all_of(parsed.commands(), allows))
      return gate_ == Gate::kQuarantined ? kNoLeader : kCorrupt;
  }
  return forwarded_bytes_ + batch.size() > kMaxQueuedBytes ? kTooManyRequests : kOk;
}

// An operator repairs stopped writes by logging in and changing members. A quarantined leader must accept
// alarms, or two quarantined members could hand leadership to each other forever.
bool CommandQueue::GateAllows(const internal::Command& command) const {
  const bool repairs =
      command.has_member_change() || command.has_member_attributes() || command.auth().has_add_token();
  return command.has_alarm_change() || (repairs && gate_ == Gate::kWritesStopped);
}

void CommandQueue::AddSource(const Caller& caller, internal::Command& command) const {
  const bool causes_events =
      command.has_registry() || command.has_config() || command.has_zookeeper() || command.has_lease_expire();
  if (!causes_events || store().level() < storage::Level::kSafeChoices) return;
  internal::CommandSource& source = *command.mutable_source();
  if (options_.wall_clock_ms != nullptr) source.set_time_ms(options_.wall_clock_ms());
  if (!caller.is_member()) return source.set_address(std::string(caller.address()));
  if (const WorkSource* client = caller.source()) {
    source.set_user(client->user);
    source.set_address(client->address);
    source.set_reason(static_cast<internal::CommandSource::Reason>(client->reason));
  }
}

std::string CommandQueue::Serialize(const Caller& caller, internal::Command& command) {
  command.clear_actor();
  if (!caller.is_member() && caller.user().empty()) return proposals_.Serialize(command);
  actor_.set_member(caller.is_member());
  if (actor_.user() != caller.user()) actor_.set_user(std::string(caller.user()));
  actor_.set_credentials(caller.credentials());
  if (actor_.fixed_token() != caller.fixed_token()) actor_.set_fixed_token(std::string(caller.fixed_token()));
  command.unsafe_arena_set_allocated_actor(&actor_);
  std::string bytes = proposals_.Serialize(command);
  (void)command.unsafe_arena_release_actor();
  return bytes;
}

void CommandQueue::Propose(internal::Command command, Kernel::Done done, const Caller& caller) {
  const ClientError error = MemberRefusal(command, nullptr);
  error == ClientError::kOk ? Add({caller, command}, done) : done({.error = error});
}

void CommandQueue::Add(Write&& write, Kernel::Done& done) {
  const Caller& caller = write.caller;
  if (const ClientError error = Refusal(write); error != ClientError::kOk) return done({.error = error});
  caller.CountWrite(write.bytes.size() + write.rewritten_bytes);
  const uint64_t keys = write.command.has_put() ? 0 : store().KeysInRanges(write.command);
  if (keys >= kTimedKeys) {
    done = [this, caller, done = std::move(done)](storage::Result&& result) mutable {
      if (result.error == ClientError::kOk)
        caller.Count(&Usage::reading_us, absl::ToInt64Microseconds(apply_time_ / answered_));
      done(std::move(result));
    };
  }
  proposals_.Add(std::move(write.bytes), std::move(done), loop_.Now(), caller,
                 write.is_urgent ? Proposals::Urgency::kUrgent : Proposals::Urgency::kOrdinary,
                 keys * kWorkOfKey + write.rewritten_bytes, RepeatOf(caller, write.command),
                 IfAbandonedOf(write.command));
  context_.ScheduleDrive();
  while ((proposals_.waiting() > options_.max_waiting || proposals_.queued_bytes() > kMaxQueuedBytes) &&
         proposals_.has_held())
    proposals_.RefuseExcess();
}

bool CommandQueue::AppendNow(internal::Command command) {
  if (log_writer_.directory_level() < options_.floor_level) return false;
  command.mutable_actor()->set_member(true);
  AddSource(Caller::Anonymous(), command);
  internal::CommandBatch batch;
  *batch.add_commands() = std::move(command);
  return raft_.Propose({std::make_shared<const std::string>(batch.SerializeAsString())}) ==
         raft::ProposeResult::kAccepted;
}

void CommandQueue::OnForwarded(raft::NodeId from, raft::Term term, std::vector<raft::Payload> batches) {
  for (raft::Payload& batch : batches) {
    if (const ClientError error = RefusalOfForwarded(term, *batch); error != ClientError::kOk) {
      Refuse(from, batch, error);
    } else {
      forwarded_bytes_ += batch->size();
      forwarded_.push_back({from, std::move(batch)});
    }
  }
}

void CommandQueue::Refuse(raft::NodeId origin, const raft::Payload& batch, ClientError error) {
  internal::CommandBatch commands;
  if (!commands.ParseFromString(*batch)) return;  // No correct peer waits for such a batch.
  for (const internal::Command& command : commands.commands()) {
    if (origin == self()) {
      proposals_.Complete(command.request_id(), {.error = error});
    } else {
      peers_.OutboxOf(origin).refused.push_back({command.request_id(), error});
    }
  }
}

void CommandQueue::RefuseAllForwarded(ClientError error) {
  for (const Forwarded& batch : std::exchange(forwarded_, {})) Refuse(batch.from, batch.commands, error);
  forwarded_bytes_ = 0;
}

void CommandQueue::Drive() {
  spare_followers_.Drive();
  proposals_.FillWindows();
  if (!proposals_.has_queued() && forwarded_.empty()) return;
  if (raft_.leader() != self()) return ForwardQueued();
  if (raft_.transferring()) return;
  // Commands follow the raise, which the leader proposes once its first entry is applied.
  if (log_writer_.directory_level() < options_.floor_level) return;
  if (upgrades_.IsBelowFoundingLevel(log_writer_.directory_level()) && !TermIsApplied()) return;
  if (!pacer_.Waits(proposals_.queued() + forwarded_.size())) AppendQueued();
}

void CommandQueue::AppendQueued() {
  std::vector<Forwarded> batches;
  if (raft::Payload own = proposals_.TakeBatch(raft_.term(), /*forwarded=*/false, loop_.Now())) {
    batches.push_back({self(), std::move(own)});
  }
  // Forwarded commands have room of their own, so that this member's callers cannot starve them.
  const size_t max_bytes = Proposals::Limits().max_batch_bytes;
  size_t bytes = 0;
  while (!forwarded_.empty() && (bytes == 0 || bytes + forwarded_.front().commands->size() <= max_bytes)) {
    bytes += forwarded_.front().commands->size();
    batches.push_back(std::move(forwarded_.front()));
    forwarded_.pop_front();
  }
  forwarded_bytes_ -= bytes;
  if (batches.empty()) return;

  // The concatenation of serialized CommandBatches is one CommandBatch.
  raft::Payload entry = batches.front().commands;
  if (batches.size() > 1) {
    auto joined = std::make_shared<std::string>();
    joined->reserve(entry->size() + bytes);
    for (const Forwarded& batch : batches) joined->append(*batch.commands);
    entry = std::move(joined);
  }
  const bool changes_members = HoldsMemberChange(*entry);
  if (raft_.Propose({std::move(entry)}) != raft::ProposeResult::kAccepted) {
    // Raft's limit on uncommitted bytes is the only possible reason.
    for (const Forwarded& batch : batches) Refuse(batch.from, batch.commands, ClientError::kTooManyRequests);
    return;
  }
  pacer_.OnAppended();
  std::vector<raft::NodeId> origins;
  origins.reserve(batches.size());
  for (const Forwarded& batch : batches) origins.push_back(batch.from);
  spare_followers_.OnAppended(origins);
  if (!changes_members) return;
  member_change_ = raft_.last_index();
  member_change_term_ = raft_.term();
}

void CommandQueue::ForwardQueued() {
  if (IsBelowFloor()) return;  // A leader of the previous release would append them.
  if (!peers_.IsUp(raft_.leader()) || proposals_.LeaderResigned(raft_.term())) return;
  PeerBatch& outbox = peers_.OutboxOf(raft_.leader());
  outbox.forward_term = raft_.term();
  const absl::Duration now = loop_.Now();
  while (raft::Payload batch = proposals_.TakeBatch(raft_.term(), /*forwarded=*/true, now))
    outbox.forward.push_back(std::move(batch));
}

void CommandQueue::OnLeadershipChanged() {
  pacer_.Reset();
  spare_followers_.Reset();
  if (!is_leader()) RefuseAllForwarded(ClientError::kLeaderChanged);
}

bool CommandQueue::OnApplied(std::vector<storage::CommandResult> results, absl::Duration took,
                             absl::Duration now) {
  if (!results.empty()) proposals_.TimeCommit(results.back().request_id, now);
  apply_time_ = took;
  answered_ = std::max<int64_t>(std::ssize(results), 1);
  const storage::Revision compacted = store().physically_compacted_revision();
  for (storage::CommandResult& applied : results) {
    proposals_.OnApplied(applied.request_id);
    if (applied.wait_for_physical_compaction <= compacted) {
      proposals_.Complete(applied.request_id, std::move(applied.result));
    } else if (compactions_.size() < options_.max_waiting) {
      Kernel::Done done = proposals_.Take(applied.request_id);
      if (done)
        compactions_.push_back(
            {applied.wait_for_physical_compaction, std::move(done), std::move(applied.result)});
    } else {
      proposals_.Complete(applied.request_id, {.error = ClientError::kTimeout});
    }
  }
  if (store().applied_term() <= applied_term_) return false;
  applied_term_ = store().applied_term();
  proposals_.SettleSentBefore(applied_term_);
  return true;
}

void CommandQueue::AnswerCompactions() {
  const storage::Revision compacted = store().physically_compacted_revision();
  std::vector<Compaction> ready;
  for (Compaction& one : std::exchange(compactions_, {})) {
    (one.revision <= compacted ? ready : compactions_).push_back(std::move(one));
  }
  for (Compaction& one : ready) one.done(std::move(one.result));
}

void CommandQueue::OnStateReplaced() {
  applied_term_ = store().applied_term();
  // The snapshot may cover commands in flight, and this member will not see their results.
  proposals_.FailSent(ClientError::kTimeout);
}

void CommandQueue::OnQuarantined() {
  RefuseAllForwarded(ClientError::kNoLeader);
  proposals_.FailSent(ClientError::kTimeout);  // The other members may still apply these commands.
  proposals_.FailAll(ClientError::kCorrupt);
}

void CommandQueue::Stop() {
  pacer_.Reset();
  spare_followers_.Reset();
  RefuseAllForwarded(ClientError::kStopped);
  for (Compaction& one : std::exchange(compactions_, {})) one.done({.error = ClientError::kStopped});
  proposals_.FailAll(ClientError::kStopped);
}

bool CommandQueue::MemberChangeIsPending() const {
  return member_change_term_ == raft_.term() && store().applied_index() < member_change_;
}

}  // namespace cairn::server
