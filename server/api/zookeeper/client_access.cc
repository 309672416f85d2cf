#include "server/api/zookeeper/client_access.h"

#include <utility>

#include "common/check.h"
#include "common/zookeeper/paths.h"
#include "server/api/zookeeper/identities.h"

namespace cairn::zookeeper {

ClientAccess::ClientAccess(const Hub& hub, Peer peer) : hub_(hub), peer_(std::move(peer)) {
  AddAddress(peer_.address, &identities_);
  for (const std::string& name : peer_.certificate_names) AddIdentity(kX509Scheme, name, &identities_);
}

Asker ClientAccess::asker() const {
  return {identities_, has_caller() && PassesAcls(hub_.dependencies().users(), caller())};
}

bool ClientAccess::AddDigest(std::string_view credentials) {
  return AddIdentity(kDigestScheme, DigestId(credentials), &identities_);
}

void ClientAccess::SetCaller(const Caller& caller) {
  peer_.caller = caller;
  watches_ = caller.Hold(&Usage::watches, watches_.amount());
  KeepGrants();
}

const Caller& ClientAccess::caller() const {
  CAIRN_CHECK(peer_.caller.has_value()) << "the client has not been admitted";
  return *peer_.caller;  // NOLINT(bugprone-unchecked-optional-access)
}

void ClientAccess::KeepGrants() {
  readable_ = hub_.kernel().VisibleTo(caller(), internal::ZOOKEEPER_READ);
  hub_.kernel().VisibleTo(caller(), internal::ZOOKEEPER_WRITE);
}

bool ClientAccess::HasGrants(const Request& request) {
  if (!hub_.dependencies().users().enabled()) return true;
  bool has_all = true;
  VisitNeeds(request, [&](const storage::Need& need) {
    has_all = has_all && hub_.kernel().Allows(caller(), need);
    if (has_all && need.kind == storage::Need::Kind::kGrant && !readable_.Node(need.key)) KeepGrants();
  });
  return has_all;
}

void ClientAccess::AuditReads(const Request& request) {
  if (IsWrite(request.operation.op)) return;
  VisitNeeds(request, [&](const storage::Need& need) { hub_.kernel().Check(caller(), need).IgnoreError(); });
}

void ClientAccess::AuditRefusal(const Request& request) {
  bool is_audited = false;
  VisitNeeds(request, [&](const storage::Need& need) {
    if (is_audited || hub_.kernel().Allows(caller(), need)) return;
    is_audited = !hub_.kernel().Check(caller(), need).ok();
  });
}

void ClientAccess::VisitNeeds(const Request& request, storage::NeedVisitor visit) {
  const Operation& operation = request.operation;
  if (IsWrite(operation.op)) return NeedsOfWrite(request, visit);
  const auto read = [&](const Operation& one) {
    // Every client may read /zookeeper. Curator and kazoo ask whether the ancestors of their nodes exist.
    if (IsWithin(one.path, kReservedPath)) return;
    if (one.op == Op::kExists && !readable_.Node(one.path) && readable_.LeadsToNode(one.path)) return;
    visit(storage::Need::ZooKeeper(internal::ZOOKEEPER_READ, one.path));
  };
  if (IsNodeRead(operation.op) || operation.op == Op::kAddWatch || operation.op == Op::kCheck)
    read(operation);
  for (const Operation& part : request.parts) read(part);
}

// The member closes a connection that loses a grant, so the events of its watches need no further check.
bool ClientAccess::MayWatch(std::string_view path, WatchKinds kind) const {
  return IsWithin(path, kReservedPath) ||
         (kind == kDataWatch ? readable_.LeadsToNode(path) : readable_.Node(path));
}

}  // namespace cairn::zookeeper
