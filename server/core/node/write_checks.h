// Admits a caller's write to the command queue, or refuses it. Refusal() is the list of all checks.
//
// A refusal is final only after this member has caught up, and the list has run again. The caller's later
// writes wait meanwhile, so they keep their order.
#ifndef CAIRN_SERVER_CORE_NODE_WRITE_CHECKS_H_
#define CAIRN_SERVER_CORE_NODE_WRITE_CHECKS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "server/core/node/command_queue.h"
#include "server/core/node/lease_holders.h"
#include "server/core/node/refusal_waits.h"
#include "server/core/node/user_shares.h"
#include "storage/tables/shared/command_level.h"

namespace cairn::server {

class WriteChecks : NodePart {
 public:
  WriteChecks(NodeContext& context, Rights& rights, CommandQueue& commands, RefusalWaits& waits)
      : NodePart(context), rights_(rights), commands_(commands), waits_(waits) {}

  // As in Kernel.
  void Propose(const Caller& caller, internal::Command& command, Kernel::Done& done);

  LeaseHolders& lease_holders() { return lease_holders_; }
  uint64_t quota_refusals() const { return quota_refusals_; }

 private:
  struct Write {
    const Caller& caller;
    internal::Command& command;
    const storage::TableCommand* table;  // the parsed command, if it belongs to a table
    storage::QuotaCharges charges = {};  // Refusal() sets this field and the next three.
    storage::WriteWork work = {};
    uint64_t cost = 0;
    UserShares::Verdict share = {};
  };

  ClientError Refusal(Write& write);
  bool ExceedsQuota(Write& write) const;
  const storage::QuotaUse* QuotaWithTooMuchHistory(const Write& write) const;
  bool NeedsHigherLevel(const Write& write);
  void Accept(Write& write, Kernel::Done& done);
  void Refuse(const Write& write, ClientError error, Kernel::Done& done);
  void AuditResult(const Write& write, Kernel::Done& done);

  Rights& rights_;
  CommandQueue& commands_;
  RefusalWaits& waits_;
  LeaseHolders lease_holders_{context_};
  UserShares shares_{context_};
  std::optional<storage::CommandLevels> levels_;
  uint64_t quota_refusals_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_WRITE_CHECKS_H_
