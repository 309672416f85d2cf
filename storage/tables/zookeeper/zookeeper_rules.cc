#include "storage/tables/zookeeper/zookeeper_rules.h"

#include <algorithm>
#include <optional>

#include "storage/tables/zookeeper/import_rules.h"
#include "storage/tables/zookeeper/node_reads.h"
#include "storage/tables/zookeeper/node_writes.h"
#include "storage/tables/zookeeper/repair_rules.h"

namespace cairn::zookeeper {
namespace {

using internal::ZooKeeperCommand;
using internal::ZooKeeperResult;
using storage::Space;

// A command's reads stop once its answers have this size. Its writes go on, because all members apply them.
constexpr size_t kMaxCommandAnswerBytes = 64 << 20;
// Short requests can rewrite large nodes. A command postpones its remaining requests once it has copied this
// much.
constexpr size_t kEnoughCopiedBytes = 4 << 20;

// The API proposes only frames that decode.
std::optional<Request> TakeRequest(std::string_view* frames) {
  const std::optional<std::string_view> frame = TakeFrame(frames);
  return frame.has_value() ? DecodeRequest(*frame) : std::nullopt;
}

void StoreSession(int64_t id, const StoredSession& session, storage::TableTxn* txn, ZooKeeperResult* result) {
  txn->Put(Space::kSystem, SessionKey(id), session.record.SerializeAsString(), session.lease);
  result->set_session(id);
  result->set_epoch(session.record.epoch());
  result->set_lease(session.lease);
  result->set_timeout_ms(session.record.timeout_ms());
}

void OpenSession(const ZooKeeperCommand::Open& open, storage::TableTxn* txn, ZooKeeperResult* result) {
  const MetaRecord meta = FindMeta(*txn);
  if (meta.import_id() != 0) return result->set_status(ZooKeeperResult::IMPORTING);
  StoredSession session;
  session.record.set_password_digest(open.password_digest());
  session.record.set_timeout_ms(open.timeout_ms());
  session.record.set_epoch(1);
  session.lease = txn->GrantLease(std::max<int64_t>((int64_t{open.timeout_ms()} + 999) / 1000, 1));
  StoreSession(txn->revision().value() + meta.zxid_base(), session, txn, result);
}

void AttachSession(const ZooKeeperCommand::Attach& attach, storage::TableTxn* txn, ZooKeeperResult* result) {
  std::optional<StoredSession> session = FindSession(*txn, attach.session());
  if (!session.has_value() || session->record.password_digest() != attach.password_digest())
    return result->set_status(ZooKeeperResult::NO_SESSION);
  session->record.set_epoch(session->record.epoch() + 1);
  StoreSession(attach.session(), *session, txn, result);
}

// Returns the session's lease if the command comes from the session's current connection.
std::optional<int64_t> LeaseOfCurrent(int64_t id, uint64_t epoch, storage::TableTxn* txn,
                                      ZooKeeperResult* result) {
  const std::optional<StoredSession> session = FindSession(*txn, id);
  if (session.has_value() && session->record.epoch() == epoch) return session->lease;
  result->set_status(session.has_value() ? ZooKeeperResult::SESSION_MOVED : ZooKeeperResult::NO_SESSION);
  return std::nullopt;
}

void CloseSession(const ZooKeeperCommand::Close& close, storage::TableTxn* txn, ZooKeeperResult* result) {
  const std::optional<int64_t> lease = LeaseOfCurrent(close.session(), close.epoch(), txn, result);
  if (!lease.has_value()) return;
  storage::ExpireZooKeeperSession(txn->KeysOfLease(*lease), txn);
  txn->EndLease(*lease);
}

void RunRequests(const ZooKeeperCommand::Requests& requests, bool is_awaited, storage::TableTxn* txn,
                 ZooKeeperResult* result) {
  const std::optional<int64_t> lease = LeaseOfCurrent(requests.session(), requests.epoch(), txn, result);
  if (!lease.has_value()) return;
  Author author{
      {requests.identities(), requests.passes_acls()}, requests.session(), *lease, requests.unix_ms()};
  if (requests.max_ephemerals() != 0) author.max_ephemerals = requests.max_ephemerals();
  TreeWriter tree(txn);
  std::string unused;
  std::string_view frames = requests.frames();
  while (const std::optional<Request> request = TakeRequest(&frames)) {
    const bool answers = is_awaited && result->answers().size() < kMaxCommandAnswerBytes;
    const bool writes = IsWrite(request->operation.op);
    if (!writes && !(answers && IsNodeRead(request->operation.op))) continue;
    unused.clear();
    Reply reply(request->xid, answers ? result->mutable_answers() : &unused);
    const Code code = writes ? tree.Write(*request, author, reply.body())
                             : ReadNode(*txn, request->operation, author.asker, reply.body());
    txn->EndRevision();
    reply.Finish(tree.zxid() - 1, code);
    result->set_reached_limit(tree.reached_limit());
    if (tree.copied_bytes() >= kEnoughCopiedBytes) return result->set_postponed_bytes(frames.size());
  }
}

void SweepNodes(const ZooKeeperCommand::Sweep& sweep, storage::TableTxn* txn) {
  TreeWriter tree(txn);
  for (const std::string& path : sweep.paths()) {
    if (IsDue(*txn, path, sweep.unix_ms())) tree.Remove(path);
    txn->EndRevision();
  }
}

uint64_t CostOfOperation(const Operation& part) {
  if (!part.is_create() && part.op != Op::kSetData && part.op != Op::kSetAcl) return 0;
  return storage::kPutOverhead + part.path.size() + part.data.value_or("").size() + part.acl.size();
}

}  // namespace
}  // namespace cairn::zookeeper

namespace cairn::storage {

void ApplyZooKeeperCommand(const internal::ZooKeeperCommand& command, TableTxn* txn,
                           internal::ZooKeeperResult* result) {
  using internal::ZooKeeperCommand;
  internal::ZooKeeperResult unused;
  internal::ZooKeeperResult* const out = result != nullptr ? result : &unused;
  switch (command.change_case()) {
    case ZooKeeperCommand::kOpen:
      return zookeeper::OpenSession(command.open(), txn, out);
    case ZooKeeperCommand::kAttach:
      return zookeeper::AttachSession(command.attach(), txn, out);
    case ZooKeeperCommand::kClose:
      return zookeeper::CloseSession(command.close(), txn, out);
    case ZooKeeperCommand::kRequests:
      return zookeeper::RunRequests(command.requests(), /*is_awaited=*/result != nullptr, txn, out);
    case ZooKeeperCommand::kSweep:
      return zookeeper::SweepNodes(command.sweep(), txn);
    case ZooKeeperCommand::kImport:
      return zookeeper::ApplyImport(command.import(), txn, out);
    case ZooKeeperCommand::kRepair:
      return zookeeper::ApplyRepair(command.repair(), txn, out);
    case ZooKeeperCommand::CHANGE_NOT_SET:
      break;
  }
}

void ExpireZooKeeperSession(std::span<const std::string> keys, TableTxn* txn) {
  zookeeper::TreeWriter tree(txn);
  for (const std::string& key : keys) {
    if (key.starts_with(zookeeper::kNodePrefix)) {
      tree.Remove(zookeeper::PathOfNodeKey(key));
    } else {
      txn->Delete(Space::kSystem, key);
    }
  }
}

void NeedsOf(const internal::ZooKeeperCommand& command, NeedVisitor visit) {
  if (command.has_import()) return visit({Need::Kind::kEverything});
  if (command.has_repair()) return visit({Need::Kind::kRoot});
  if (!command.has_requests()) return visit({Need::Kind::kMember});
  if (command.requests().passes_acls()) visit({Need::Kind::kRoot});
  std::string_view frames = command.requests().frames();
  while (const std::optional<zookeeper::Request> request = zookeeper::TakeRequest(&frames)) {
    if (zookeeper::IsWrite(request->operation.op)) zookeeper::NeedsOfWrite(*request, visit);
  }
}

uint64_t SpaceCost(const internal::ZooKeeperCommand& command) {
  const std::string& new_acl = command.repair().acl();
  uint64_t cost = new_acl.empty() ? 0 : kPutOverhead + new_acl.size();
  for (const internal::ZooKeeperCommand::Import::Node& node : command.import().nodes())
    cost += kPutOverhead + node.path().size() + node.data().size() + node.acl().size();
  std::string_view frames = command.requests().frames();
  while (const std::optional<zookeeper::Request> request = zookeeper::TakeRequest(&frames)) {
    cost += zookeeper::CostOfOperation(request->operation);
    for (const zookeeper::Operation& part : request->parts) cost += zookeeper::CostOfOperation(part);
  }
  return cost;
}

}  // namespace cairn::storage
