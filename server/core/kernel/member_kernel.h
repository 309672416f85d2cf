// The kernel as the member's own work sees it: guards, health checks, and the services' views of their
// tables. No API gets a MemberKernel.
//
// Thread safety: as Kernel.
#ifndef CAIRN_SERVER_CORE_KERNEL_MEMBER_KERNEL_H_
#define CAIRN_SERVER_CORE_KERNEL_MEMBER_KERNEL_H_

#include <utility>

#include "server/core/kernel/kernel.h"
#include "storage/ports/log_store.h"

namespace cairn::server {

class MemberKernel : public Kernel {
 public:
  Caller own() const { return Caller(/*member=*/true); }
  // Valid only in this turn of the loop, or until SystemListener::OnStateLeaving().
  virtual storage::Store& store() = 0;
  // Reports that stored data is damaged. After OK, the member serves nothing until it has the leader's state.
  // FAILED_PRECONDITION says why no rebuild is possible, and the member then continues.
  virtual absl::Status ReportDamage(const absl::Status& damage) = 0;
  // Verifies about `bytes` of committed log entries. A damaged log is cut as soon as the state allows it.
  virtual void CheckLog(raft::LogIndex from, size_t bytes,
                        absl::AnyInvocable<void(storage::CheckedEntries)> done) = 0;

  std::vector<storage::LeaseInfo> ListLeases(const Caller&) final { return store().Leases(); }
  std::vector<std::string> KeysOfLease(const Caller&, storage::LeaseId id) final {
    return store().KeysOfLease(id);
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
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_MEMBER_KERNEL_H_
