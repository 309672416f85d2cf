// Tells the audit log about calls. The kernel decides here which calls count, and words their targets.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_AUDIT_H_
#define CAIRN_SERVER_CORE_KERNEL_AUDIT_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "proto/errors.h"
#include "server/access/caller.h"
#include "storage/auth/authorize.h"
#include "storage/tables/shared/table_rules.h"

namespace cairn::server {

// Each scope includes the ones before it.
enum class AuditScope : uint8_t {
  kNothing,
  kSecurity,  // failed logins, refusals, changes of users, roles, members and alarms, and snapshots
  kWrites,
  kReads,
};

struct AuditEntry {
  const Caller& caller;
  std::string_view target;  // keys and names, never values
  ClientError result = ClientError::kOk;
  bool is_refusal = false;  // Strangers can cause any number of these entries.
  int64_t revision = 0;     // 0: the store's current revision
  bool is_routine = false;  // Only the scopes beyond kSecurity have this entry.
};

class Audit {
 public:
  using Sink = std::function<void(const AuditEntry&)>;

  void SetSink(AuditScope scope, Sink sink) {
    scope_ = scope;
    sink_ = std::move(sink);
  }

  static bool IsRoutine(const internal::Command& command) {
    return !command.has_auth() && !command.has_alarm_change();
  }
  bool Covers(AuditScope scope) const { return scope_ >= scope; }
  bool Covers(const Caller& caller, const internal::Command& command) const {
    if (IsRoutine(command)) return Covers(AuditScope::kWrites) && !caller.is_member();
    return Covers(AuditScope::kSecurity) && !command.auth().has_add_token();
  }

  void Record(const AuditEntry& entry) const {
    if (Covers(AuditScope::kSecurity)) sink_(entry);
  }

  // `table` is the parsed command if it belongs to a table.
  static std::string TargetOf(const internal::Command& command, const storage::TableCommand* table);
  static std::string TargetOf(const internal::MemberChange& change);

 private:
  AuditScope scope_ = AuditScope::kNothing;
  Sink sink_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_AUDIT_H_
