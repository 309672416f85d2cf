// Assembles logins, rights and the audit log, and provides the gate for the member's listeners.
//
// Thread safety: the core loop's thread.
// Lifetime:      the dependencies outlive it. It outlives the servers that it guards.
#ifndef CAIRN_SERVER_ACCESS_CONTROL_H_
#define CAIRN_SERVER_ACCESS_CONTROL_H_

#include <functional>

#include "server/api/access/audit_lists.h"
#include "server/api/access/caller_lists.h"
#include "server/api/admin/security_findings.h"
#include "server/api/etcd/door.h"
#include "server/core/kernel/member_kernel.h"
#include "server/member_tls.h"
#include "server/services/access/accounts.h"
#include "server/services/access/gatekeeper.h"
#include "server/services/access/logins.h"
#include "server/services/access/root_reset.h"
#include "server/services/access/sign_on_exchange.h"
#include "server/settings/options.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

class AccessControl {
 public:
  struct Dependencies {
    MemberKernel& kernel;
    MemberQueries& queries;
    Journal& journal;
    const MemberTls& tls;
    Logger& log;
    std::function<bool()> has_instances;
    std::function<void()> recheck_calls;  // ends the calls that the gate no longer allows
    FetchDocument fetch;
    ClientSecrets client_secrets;
    WriteHolds& holds;
  };

  AccessControl(const Options& options, const Dependencies& dependencies);
  ~AccessControl();

  absl::Status StartAuditLog() { return audit_.Start(); }

  // Adds etcd's Auth service and cairn.v1.Access.
  void RegisterServices(const ApiContext& context, rpc::Server& server);

  Gate& gate() { return gate_; }
  UsageTable& usage() { return usage_; }
  SecurityState State() const;
  void AddMetrics(MetricFamilies* out) const;

 private:
  void WarnOfOpenPeerPort();

  const Options& options_;
  MemberKernel& kernel_;
  const MemberTls& tls_;
  Logger& log_;
  AuditLog audit_;
  AuditLists audit_lists_;
  CatchUps catch_ups_;
  HashQueue hashes_;
  Logins logins_;
  IssuerKeys issuer_keys_;
  SignOnExchange sign_ons_;
  JwtLogins jwts_;
  TokenEnds token_ends_;
  UsageTable usage_{kernel_.loop(),
                    [this](std::string_view user) { return kernel_.rights().table().LimitsOf(user); }};
  Gatekeeper gate_;
  Accounts accounts_;
  CallerLists callers_;
  RootReset root_reset_;
  bool has_warned_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_ACCESS_CONTROL_H_
