// Refuses a command that would exceed a quota on a part of the data. Apply checks no quota, so the writes
// that other members have in flight can exceed one.
//
// A refusal is final only after a linearizable barrier, because this member may not have applied a deletion
// or a larger quota yet.
#ifndef CAIRN_SERVER_CORE_NODE_QUOTA_CHECKS_H_
#define CAIRN_SERVER_CORE_NODE_QUOTA_CHECKS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "server/core/node/reads.h"

namespace cairn::server {

class QuotaChecks : NodePart {
 public:
  // Proposes a command that fits.
  using Next = std::function<void(const Caller&, internal::Command&, Kernel::Done&&)>;

  QuotaChecks(NodeContext& context, Reads& reads, Audit& audit, Next next)
      : NodePart(context), reads_(reads), audit_(audit), next_(std::move(next)) {}

  // True if the command must go through Run().
  bool Covers(const Caller& caller) const { return !store().auth().quotas().empty() && !caller.is_member(); }
  void Run(const Caller& caller, internal::Command& command, Kernel::Done&& done, bool is_final = false);
  uint64_t refusals() const { return refusals_; }

 private:
  void Refuse(const Caller& caller, const internal::Command& command, const storage::QuotaCharge& charge,
              Kernel::Done& done);

  Reads& reads_;
  Audit& audit_;
  const Next next_;
  size_t waiting_bytes_ = 0;
  uint64_t refusals_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_QUOTA_CHECKS_H_
