// The kernel as the member's own work sees it: guards, health checks, and the services' views of their
// tables. No API gets a MemberKernel.
//
// Thread safety: as Kernel.
#ifndef CAIRN_SERVER_CORE_KERNEL_MEMBER_KERNEL_H_
#define CAIRN_SERVER_CORE_KERNEL_MEMBER_KERNEL_H_

#include <utility>

#include "server/core/kernel/client_status.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/rights.h"
#include "storage/ports/log_store.h"

namespace cairn::server {

class Lessor;

class MemberKernel : public Kernel {
 public:
  static Caller own() { return Caller(/*member=*/true); }
  // Valid only in this turn of the loop, or until SystemListener::OnStateLeaving().
  virtual storage::Store& store() = 0;

  virtual Rights& rights() = 0;
  // For the registry, which sets the lessor's ExpiryPolicy. Null if this kernel expires no leases.
  virtual Lessor* lessor() { return nullptr; }
  // Comes before a refusal or a list that depends on rights, because this member may be behind. Calls `done`
  // with kOk when its state may decide: it has caught up, or it has no leader. An error means that it stops,
  // is damaged, is still behind, or has no room for the `bytes` that `done` holds.
  virtual void CatchUp(const Caller& caller, size_t bytes, ErrorDone done) = 0;
  // Reports that stored data is damaged. After OK, the member serves nothing until it has the leader's state.
  // FAILED_PRECONDITION says why no rebuild is possible, and the member then continues.
  virtual absl::Status ReportDamage(const absl::Status& damage) = 0;
  // Verifies about `bytes` of committed log entries. A damaged log is cut as soon as the state allows it.
  virtual void CheckLog(raft::LogIndex from, size_t bytes,
                        absl::AnyInvocable<void(storage::CheckedEntries)> done) = 0;

  absl::Status Check(const Caller& caller, const storage::Need& need) final {
    return rights().CheckAndExplain(caller, [&need](storage::NeedVisitor visit) { visit(need); });
  }
  void Authorize(const Caller& caller, std::vector<storage::OwnedNeed> needs,
                 absl::AnyInvocable<void(absl::Status)> done) final {
    Authorize(caller, std::move(needs), /*bytes=*/0, std::move(done));
  }
  void Authorize(const Caller& caller, std::vector<storage::OwnedNeed> needs, size_t bytes,
                 absl::AnyInvocable<void(absl::Status)> done) {
    const bool is_allowed = rights().Ask(caller, needs) == ClientError::kOk;
    auto decide = [this, caller, needs = std::move(needs),
                   done = std::move(done)](ClientError error) mutable {
      if (error != ClientError::kOk) return done(StatusOf(error));
      done(rights().CheckAndExplain(
          caller, [&needs](storage::NeedVisitor visit) { storage::NeedsOf(needs, visit); }));
    };
    is_allowed ? decide(ClientError::kOk) : CatchUp(caller, bytes, std::move(decide));
  }
  bool Allows(const Caller& caller, const storage::Need& need) final {
    return rights().Ask(caller, need) == ClientError::kOk;
  }
  Visible VisibleTo(const Caller& caller, internal::Right right) final {
    return rights().VisibleTo(caller, right);
  }

  void TakeBackPut(const std::string& key, storage::Revision revision, Done done) final {
    internal::Command command;
    etcdserverpb::Compare& is_unchanged = *command.mutable_txn()->add_compare();
    is_unchanged.set_key(key);
    is_unchanged.set_target(etcdserverpb::Compare::MOD);
    is_unchanged.set_mod_revision(revision.value());
    command.mutable_txn()->add_success()->mutable_request_delete_range()->set_key(key);
    Propose(own(), std::move(command), std::move(done));
  }

  ClientError ListLeases(const Caller& caller, std::vector<storage::LeaseInfo>* leases) final {
    std::vector<storage::LeaseInfo> all = store().Leases();
    for (const storage::LeaseInfo& lease : all) {
      if (const ClientError error = MayReadKeysOf(caller, lease.id); error != ClientError::kOk) return error;
    }
    *leases = std::move(all);
    return ClientError::kOk;
  }
  std::vector<storage::LeaseInfo> ReadableLeases(const Caller& caller) final {
    std::vector<storage::LeaseInfo> leases = store().Leases();
    std::erase_if(leases, [&](const storage::LeaseInfo& lease) {
      return rights().Ask(caller, NeedToRead(lease.id)) != ClientError::kOk;
    });
    return leases;
  }
  ClientError KeysOfLease(const Caller& caller, storage::LeaseId id, std::vector<std::string>* keys) final {
    const ClientError error = MayReadKeysOf(caller, id);
    if (error == ClientError::kOk) *keys = store().KeysOfLease(id);
    return error;
  }
  absl::StatusOr<std::optional<storage::TableValue>> FindSystem(const Caller&, std::string_view key) final {
    return store().FindSystem(key);
  }
  absl::Status ReadTables(const Caller&, absl::FunctionRef<void(storage::TableReader&)> read,
                          std::function<void()> wake) final {
    return store().ReadTables(read, std::move(wake));
  }
  std::shared_ptr<const std::string> KeyValueAt(const Caller&, storage::Space space,
                                                storage::EventPosition position) final {
    return store().KeyValueAt(space, position);
  }
  absl::StatusOr<storage::Revision> ScanEvents(const Caller&, storage::Revision from, storage::Revision to,
                                               absl::Duration budget,
                                               std::function<bool(storage::RevisionEvents&&)> visit,
                                               std::function<void()> wake) final {
    return store().ScanEvents(from, to, budget, std::move(visit), std::move(wake));
  }

 private:
  static storage::Need NeedToRead(storage::LeaseId id) {
    return {.kind = storage::Need::Kind::kReadLeaseKeys, .lease = id.value()};
  }
  ClientError MayReadKeysOf(const Caller& caller, storage::LeaseId id) {
    return rights().Check(caller, NeedToRead(id));
  }
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_MEMBER_KERNEL_H_
