// Owns the list of the services that were registered through this agent, and keeps the cluster in line with
// it (docs/internals/consul-agent.md). Changes take turns, so that the list and the log have them in one
// order.
//
// Thread safety: the listener's thread.
#ifndef CAIRN_CLIENT_AGENT_CONSUL_HOST_SERVICES_H_
#define CAIRN_CLIENT_AGENT_CONSUL_HOST_SERVICES_H_

#include <map>
#include <optional>
#include <string>

#include "client/agent/consul/fenced_writes.h"
#include "client/agent/consul/local_request.h"
#include "client/agent/host/definition_files.h"
#include "client/agent/host/host_checks.h"
#include "client/agent/host/list_file.h"
#include "client/agent/host/list_rules.h"
#include "client/agent/host/ttl_reports.h"

namespace cairn::agent {

class HostServices {
 public:
  // All references are borrowed. It waits for the disk.
  HostServices(boost::asio::io_context& io, const ConsulConfig& config, FencedWrites& writes,
               HostHeartbeat& heartbeat, const FreshLogins& logins, Logger& log);

  // Never ends.
  Async<void> Run();
  // Forwards a program's kChange or kDeregistration.
  Async<HttpAnswer> Change(ProgramCall request);
  // Forwards a kReport.
  Async<HttpAnswer> Report(ProgramCall request, const Program& program);
  // Reads the folder of definitions again. Unlike a start, it also registers what was removed since.
  Async<HttpAnswer> Reload();
  // The same in the background.
  void ReloadSoon();

  // For the hooks of HostHeartbeat.
  std::string Summary() const;
  void OnHeartbeat(bool differs);

  int size() const { return list_.services_size(); }
  // Returns one of the things that are wrong, or "".
  std::string problem() const;

 private:
  using Problems = std::map<std::string, std::string>;  // by file or service

  // Changes that end during a write share the next one.
  Async<absl::Status> Save();

  // These calls need the turn. Send() changes the list by the answer, and adds the stamps that it defines.
  Async<HttpAnswer> Send(ServerCall call, ChangeSource source, internal::HostDefinition* applied = nullptr);
  // Returns the error if a deregistration is left.
  Async<std::optional<HttpAnswer>> SendRemovals();

  // These calls take it for each step, so that programs need not wait long.
  Async<void> Repair();
  Async<internal::HostAdvice> Sync();
  Async<void> Restore(const internal::HostService& named);
  Async<Problems> LoadFiles();
  Async<absl::StatusOr<FolderDefinitions>> ReadFolder();
  // Returns null if the definition must be sent.
  const internal::HostDefinition* FindApplied(const internal::HostDefinition& wanted) const;
  Async<HttpAnswer> SendDefinition(const FileDefinition& definition, internal::HostDefinition* applied);

  ServerCall CallWithLogin(std::string target, const std::string& login, std::string body = "") const;
  void FollowChecks();
  void MakeDue();

  const ConsulConfig& config_;
  FencedWrites& writes_;
  HostHeartbeat& heartbeat_;
  const FreshLogins& logins_;
  Logger& log_;
  ListFile file_;
  internal::HostList list_;
  DiskWork folder_disk_;
  TurnQueue changes_, repairs_, saves_;
  Wakeup due_;
  bool is_due_ = false, files_are_due_ = true, was_reloaded_ = false, arrives_ = true;
  Problems of_files_, of_services_;
  std::string of_sync_;
  TtlReports reports_;
  HostChecks checks_;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_CONSUL_HOST_SERVICES_H_
