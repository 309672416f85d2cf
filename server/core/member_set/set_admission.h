// A running member's answers to the others of its numbered set. The leader also adds those who ask for a
// place, and drops a successor that is not needed. A member that takes over the set leaves when that is done.
//
// Thread safety: none; belongs to the core loop. Deterministic. It borrows the kernel and the random source.

#ifndef CAIRN_SERVER_CORE_MEMBER_SET_SET_ADMISSION_H_
#define CAIRN_SERVER_CORE_MEMBER_SET_SET_ADMISSION_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "common/lifetime.h"
#include "common/member_set.h"
#include "proto/internal/member_set.pb.h"
#include "server/core/kernel/member_kernel.h"
#include "server/core/member_set/set_rules.h"
#include "server/loop/ports.h"

namespace cairn::server {

// Adds the store's member table to the answer.
void AddMemberRows(const storage::Store& store, internal::SetAnswer* answer);

class SetAdmission {
 public:
  // Is told of each member that the cluster has added.
  using OnAdmitted = std::function<void(const internal::MemberChange&)>;

  SetAdmission(MemberSet set, MemberKernel& kernel, Random& random, OnAdmitted on_admitted);

  // The caller has checked that the asker may have the URL of `query.join`. The answer does not wait for the
  // change, so the asker sees it in a later answer.
  internal::SetAnswer Answer(const internal::SetQuery& query);
  // Fills the fields that only a running member has.
  void Describe(OwnDirectory* own);

 private:
  void Review();
  // Each returns the id of a member that should leave, or 0.
  uint64_t UnneededSuccessor(const internal::SetAnswer& table, const KernelStatus& status) const;
  uint64_t SilentLearner(const internal::SetAnswer& table, const KernelStatus& status);
  bool HasHandedOver(const internal::SetAnswer& table);
  internal::SetAnswer Describe(const KernelStatus& status);
  // Returns why the asker has no place yet, or an empty text.
  std::string Admit(const internal::SetQuery::Join& join, const internal::SetAnswer& table,
                    const KernelStatus& status);

  const MemberSet set_;
  MemberKernel& kernel_;
  Random& random_;
  const OnAdmitted on_admitted_;
  bool is_changing_ = false;
  std::map<std::string, ClientError> last_errors_;  // by peer URL
  std::optional<absl::Duration> majority_since_;
  uint64_t silent_learner_ = 0;
  absl::Duration silent_since_;
  std::unique_ptr<Timer> timer_;
  // A change may end after the destructor.
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_MEMBER_SET_SET_ADMISSION_H_
