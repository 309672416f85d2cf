// Assembles logins and rights, and puts the gate in front of all of a member's servers.
//
// Thread safety: the core loop's thread.
// Lifetime:      the dependencies outlive it. It outlives the servers that it guards.
#ifndef CAIRN_SERVER_ACCESS_CONTROL_H_
#define CAIRN_SERVER_ACCESS_CONTROL_H_

#include <functional>
#include <string>
#include <string_view>
#include <vector>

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
#include "server/settings/options.h"
#include "server/wire/http/http_server.h"
#include "server/wire/rpc/server.h"

namespace cairn::server {

class AccessControl {
 public:
  struct Dependencies {
    MemberKernel& kernel;
    MemberQueries& queries;
    const MemberTls& tls;
    Logger& log;
    std::function<bool()> has_instances;
  };

  AccessControl(const Options& options, const Dependencies& dependencies);
  ~AccessControl();

  absl::Status StartAuditLog() { return audit_.Start(); }

  // Adds etcd's Auth service and cairn.v1.Access.
  void RegisterServices(rpc::Server& server, const EtcdDoorOptions& etcd);

  // Must be called once the server has all its routes. The debug log then lists each route with its rule.
  void Guard(rpc::Server& server);
  void Guard(std::string_view port, HttpServer& server);

  SecurityState State() const;
  void AddMetrics(MetricFamilies* out) const;

 private:
  void LogRoute(std::string_view port, const Route& route);
  void RecheckServers();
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
  Gatekeeper gate_;
  Accounts accounts_;
  CallerLists callers_;
  RootReset root_reset_;
  std::vector<std::function<void()>> rechecks_;  // one for each server
  bool has_warned_ = false;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_ACCESS_CONTROL_H_
