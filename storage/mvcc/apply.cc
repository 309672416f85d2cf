// Applying entries: what each kind of command does. The same on every member: no clock, no local option but
// the limit of operations, which all members share.
#include <xxhash.h>

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "storage/mvcc/store_impl.h"
#include "storage/mvcc/wire.h"
#include "storage/ports/coding.h"
#include "storage/tables/all/all_tables.h"

namespace cairn::storage {

using cairn::internal::Command;

namespace {

Actor ActorOfCommand(const Command& command) {
  const cairn::internal::Actor& actor = command.actor();
  return {actor.member(), actor.user(), actor.credentials(), actor.fixed_token()};
}

void NameAuthor(const cairn::internal::Command& command, std::span<RevisionEvents> revisions) {
  using Kind = ChangeAuthor::Kind;
  const Kind kind = command.has_lease_expire() ? Kind::kExpiry
                    : command.actor().member() ? Kind::kMember
                                               : Kind::kClient;
  const cairn::internal::CommandSource& source = command.source();
  const auto author = std::make_shared<const ChangeAuthor>(
      ChangeAuthor{kind, kind == Kind::kClient ? command.actor().user() : source.user(), source.address(),
                   source.time_ms(), source.reason()});
  for (RevisionEvents& revision : revisions) revision.author = author;
}

}  // namespace

void StoreImpl::HashEffect(std::string_view bytes) {
  applied_.state_hash = XXH3_64bits_withSeed(bytes.data(), bytes.size(), applied_.state_hash);
}

void StoreImpl::Apply(std::span<const raft::Entry> entries, Outcome* outcome) {
  if (!state_.fatal.ok()) return;
  try {
    for (const raft::Entry& entry : entries) ApplyEntry(entry, outcome);
  } catch (const UnreadableValue& value) {
    // A part of the entry is in memory by now, and must never be written.
    state_.fatal = absl::DataLossError(absl::StrCat("a value that entry ", applied_.applied_index,
                                                    " needs cannot be read: ", value.why.message()));
  }
}

void StoreImpl::ApplyEntry(const raft::Entry& entry, Outcome* outcome) {
  CAIRN_CHECK(!batch_sealed_) << "Apply of entry " << entry.index << " while a batch waits for Commit";
  CAIRN_CHECK(entry.index.value() == applied_.applied_index + 1)
      << "entry " << entry.index << " applied after " << applied_.applied_index;
  applied_.applied_index = entry.index.value();
  applied_.applied_term = entry.term.value();
  ++batch_entries_;
  flusher_.Count(1, entry.size_bytes());
  char index[8];
  StoreLittle64(index, entry.index.value());
  HashEffect({index, sizeof index});
  if (entry.type == raft::EntryType::kConfChange) {
    ApplyConfChange(entry, outcome);
  } else if (entry.data != nullptr) {
    cairn::internal::CommandBatch batch;
    CAIRN_CHECK(batch.ParseFromString(*entry.data)) << "entry " << entry.index << " does not parse";
    flusher_.Count(static_cast<uint64_t>(batch.commands_size()));
    for (const Command& command : batch.commands()) ApplyCommand(entry.term.value(), command, outcome);
  }
  outcome->every_hash.emplace_back(entry.index, applied_.state_hash);
  const bool begins_term = entry.type == raft::EntryType::kCommand && entry.data == nullptr;
  if (entry.index.value() % kHashInterval == 0 || begins_term) {
    outcome->hashes.emplace_back(entry.index, applied_.state_hash);
  }
}

void StoreImpl::EndTxn(WriteTxn* txn, Outcome* outcome) {
  if (txn->checks > 0) outcome->operations.AddPass({.ranges = txn->checks});
  outcome->operations.AddPass(txn->operations);
  if (txn->changes == 0) return;
  applied_.revision = txn->revision();
  newest_event_ = {Revision(applied_.revision), txn->changes - 1};
  checkpointer_.CountEvents(txn->changes);
  flusher_.Count(txn->changes);
  outcome->events.push_back({Revision(applied_.revision), std::move(txn->events), std::move(txn->tail),
                             nullptr, std::move(txn->notes)});
}

void StoreImpl::ApplyCommand(uint64_t term, const Command& command, Outcome* outcome) {
  const bool ours = command.origin() != 0 && command.origin() == state_.options.self &&
                    (is_awaited_ == nullptr || is_awaited_(command.request_id()));
  answer_.Reset(state_.keys.live_bytes());
  CommandResult answer;
  answer.request_id = command.request_id();
  std::string* body = ours ? &answer.result.body : nullptr;
  WriteTxn txn(applied_.revision);
  const uint64_t history_before = state_.keys.history_bytes();
  const size_t revisions_before = outcome->events.size();
  const std::unique_ptr<TableCommand> table = IsTableCommand(command) ? ParseTableCommand(command) : nullptr;
  ClientError error = CheckAlarms(command, table.get());
  if (!command.fence().empty()) {
    const KeyRecord* fence = state_.keys.of(Space::kSystem).Find(FenceKeyOf(command.fence()));
    if (fence == nullptr || !fence->live()) error = ClientError::kLateWrite;
  }
  if (IsTableCommand(command)) {
    CAIRN_CHECK(table != nullptr) << "entry " << applied_.applied_index << " does not parse";
    if (error == ClientError::kOk) error = Authorize(auth(), *this, ActorOfCommand(command), *table).error;
    if (error == ClientError::kOk) error = ApplyToTable(*table, command.actor().user(), body, &txn, outcome);
  } else {
    if (error == ClientError::kOk && auth().enabled())
      error = Authorize(auth(), *this, ActorOfCommand(command), command).error;
    if (error == ClientError::kOk) error = RunCommand(term, command, body, &txn, &answer, outcome);
  }
  EndTxn(&txn, outcome);
  if (command.has_lease_expire() || command.has_source() || (table != nullptr && command.has_actor()))
    NameAuthor(command, std::span(outcome->events).subspan(revisions_before));
  const uint64_t history = state_.keys.history_bytes() - history_before;
  if (history != 0 && command.has_actor() && !command.actor().user().empty())
    history_by_user_.Add(command.actor().user(), applied_.revision, history);
  if (answer_.error() == ClientError::kAnswerDamaged) ReportDamage();
  if (!ours) return;
  if (error == ClientError::kOk) error = answer_.error();
  answer.result.error = error;
  answer.result.revision = Revision(applied_.revision);
  if (error != ClientError::kOk) answer.result.body.clear();
  outcome->results.push_back(std::move(answer));
}

ClientError StoreImpl::RunCommand(uint64_t term, const Command& command, std::string* body, WriteTxn* txn,
                                  CommandResult* answer, Outcome* outcome) {
  ClientError error = ClientError::kOk;
  switch (command.request_case()) {
    case Command::kPut:
      return ApplyPut(command.put(), body, txn);
    case Command::kDeleteRange:
      error = Check(command.delete_range());
      if (error == ClientError::kOk) RunDeleteRange(command.delete_range(), body, txn);
      return error;
    case Command::kTxn:
      return ApplyTxn(command.txn(), body, txn);
    case Command::kCompact:
      error = ApplyCompact(command.compact(), outcome);
      if (error == ClientError::kOk && command.compact().physical()) {
        answer->wait_for_physical_compaction = Revision(command.compact().revision());
      }
      return error;
    case Command::kLeaseGrant:
      return ApplyLeaseGrant(command.lease_grant(), body, outcome);
    case Command::kLeaseRevoke:
      if (IsInternal(LeaseId(command.lease_revoke().id())) ||
          leases_.Find(command.lease_revoke().id()) == nullptr) {
        return ClientError::kLeaseNotFound;
      }
      RemoveLease(command.lease_revoke().id(), /*has_expired=*/false, outcome);
      break;
    case Command::kLeaseExpire:
      ApplyLeaseExpire(term, command.lease_expire(), outcome);
      break;
    case Command::kLeaseCheckpoint:
      ApplyLeaseCheckpoint(term, command.lease_checkpoint(), outcome);
      break;
    case Command::kMemberAttributes:
      return ApplyMemberAttributes(command.member_attributes(), outcome);
    case Command::kMemberChange:
      return ApplyMemberChange(command.member_change(), outcome);
    case Command::kAlarmChange:
      return ApplyAlarmChange(command.alarm_change(), body, outcome);
    case Command::kMemberSeen:
      ApplyMemberSeen(command.member_seen(), outcome);
      break;
    case Command::kAuth:
      return ApplyAuth(command.auth(), body, outcome);
    case Command::kMemberStarted:
    case Command::kClusterFounding:
    case Command::kRaiseLevel:
      break;  // mean something in the context of a configuration change only
    default:
      CAIRN_CHECK(false) << "entry " << applied_.applied_index << " holds a command of an unknown kind";
  }
  return ClientError::kOk;
}

ClientError StoreImpl::ApplyPut(const etcdserverpb::PutRequest& request, std::string* body, WriteTxn* txn) {
  const ClientError error = Check(request);
  if (error != ClientError::kOk) return error;
  if (!leases_.MayAttach(request.lease())) return ClientError::kLeaseNotFound;
  if (request.ignore_value() || request.ignore_lease()) {
    const KeyRecord* record = index_.Find(request.key());
    if (record == nullptr || !record->live()) return ClientError::kKeyNotFound;
  }
  RunPut(request, body, txn);
  return ClientError::kOk;
}

ClientError StoreImpl::ApplyCompact(const etcdserverpb::CompactionRequest& request, Outcome* outcome) {
  if (request.revision() <= applied_.compact_revision) return ClientError::kCompacted;
  if (request.revision() > applied_.revision) return ClientError::kFutureRevision;
  applied_.compact_revision = request.revision();
  outcome->compacted = Revision(request.revision());
  history_by_user_.OnCompacted(request.revision());
  char bytes[9] = {'c'};
  StoreLittle64(bytes + 1, static_cast<uint64_t>(request.revision()));
  HashEffect({bytes, sizeof bytes});
  return ClientError::kOk;
}

ClientError StoreImpl::ApplyLeaseGrant(const cairn::internal::LeaseGrant& request, std::string* body,
                                       Outcome* outcome) {
  if (request.id() == 0) return ClientError::kLeaseNotFound;
  if (IsInternal(LeaseId(request.id()))) return ClientError::kLeaseIdReserved;
  if (leases_.Find(request.id()) != nullptr) return ClientError::kLeaseExists;
  GrantLease(request.id(), request.ttl_s(), outcome);
  if (body != nullptr) {
    AppendIntField(body, 2, request.id());
    AppendIntField(body, 3, request.ttl_s());
  }
  return ClientError::kOk;
}

void StoreImpl::GrantLease(int64_t id, int64_t ttl_s, Outcome* outcome) {
  const Lease* lease = leases_.Grant(id, ttl_s);
  const std::string key = EncodeLeaseKey(id);
  const std::string value = EncodeLease(*lease);
  batch_->Put(Family::kLease, key, value);
  HashEffect(key);
  HashEffect(value);
  outcome->leases.push_back({LeaseChange::Kind::kGranted, LeaseId(id), ttl_s, 0});
}

// The lease's keys go in one revision of their own, in the order of the keys; of records of the server's
// tables the tables' rules decide.
void StoreImpl::RemoveLease(int64_t id, bool has_expired, Outcome* outcome) {
  const Lease* lease = leases_.Find(id);
  std::vector<const KeyRecord*> records(lease->keys.begin(), lease->keys.end());
  std::sort(records.begin(), records.end(), [](const KeyRecord* a, const KeyRecord* b) {
    return a->space != b->space ? a->space < b->space : a->key() < b->key();
  });
  WriteTxn txn(applied_.revision);
  if (has_expired && !records.empty() && records.front()->space == Space::kEtcd) {
    txn.notes.push_back({.type = "expiry.lease",
                         .name = std::string(records.front()->key()),
                         .item = IsInternal(LeaseId(id)) ? "" : absl::StrCat(absl::Hex(id, absl::kZeroPad16)),
                         .cause = absl::StrCat("nobody renewed it for ", lease->granted_ttl_s, " s"),
                         .count = static_cast<uint64_t>(std::ranges::count_if(
                             records, [](const KeyRecord* each) { return each->space == Space::kEtcd; }))});
  }
  auto next = records.begin();
  for (; next != records.end() && (*next)->space == Space::kEtcd; ++next) DeleteKey(*next, &txn);
  if (next != records.end()) ExpireRecords({next, records.end()}, &txn, outcome);
  EndTxn(&txn, outcome);
  ExpireToken(id, outcome);
  ForgetLease(id, outcome);
}

void StoreImpl::ForgetLease(int64_t id, Outcome* outcome) {
  const Lease* lease = leases_.Find(id);
  CAIRN_CHECK(lease != nullptr && lease->keys.empty())
      << "lease " << id << " ends while a key is attached to it";
  const int64_t ttl_s = lease->granted_ttl_s;
  leases_.Remove(id);
  const std::string key = EncodeLeaseKey(id);
  batch_->Delete(Family::kLease, key);
  HashEffect(key);
  outcome->leases.push_back({LeaseChange::Kind::kRemoved, LeaseId(id), ttl_s, 0});
}

void StoreImpl::ApplyLeaseExpire(uint64_t term, const cairn::internal::LeaseExpire& request,
                                 Outcome* outcome) {
  if (request.term() != term) return;
  for (int64_t id : request.ids()) {
    if (leases_.Find(id) != nullptr) RemoveLease(id, /*has_expired=*/true, outcome);
  }
}

void StoreImpl::ApplyLeaseCheckpoint(uint64_t term, const cairn::internal::LeaseCheckpoint& request,
                                     Outcome* outcome) {
  if (request.term() != term) return;
  for (const auto& remaining : request.leases()) {
    const Lease* lease = leases_.Find(remaining.id());
    if (lease == nullptr) continue;
    leases_.SetRemaining(remaining.id(), remaining.remaining_ttl_s());
    const std::string key = EncodeLeaseKey(remaining.id());
    const std::string value = EncodeLease(*lease);
    batch_->Put(Family::kLease, key, value);
    HashEffect(key);
    HashEffect(value);
    outcome->leases.push_back({LeaseChange::Kind::kCheckpointed, LeaseId(remaining.id()),
                               lease->granted_ttl_s, remaining.remaining_ttl_s()});
  }
}

}  // namespace cairn::storage
