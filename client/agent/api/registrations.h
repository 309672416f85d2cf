// Without a cluster, joins the services of the agent's file with those that programs register over HTTP.
//
// Thread safety: the thread that runs the io_context. It borrows the services and the log.

#ifndef CAIRN_CLIENT_AGENT_API_REGISTRATIONS_H_
#define CAIRN_CLIENT_AGENT_API_REGISTRATIONS_H_

#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/statusor.h"
#include "client/agent/services/local_services.h"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/gossip/limits.h"

namespace cairn::agent {

class Registrations {
 public:
  // Registrations are on disk before a call returns, unless `snapshot_dir` is empty.
  Registrations(LocalServices& services, AgentLog& log, const std::string& snapshot_dir);

  // Reads the registrations of the last run.
  absl::Status Load();
  // A service of the file overrides a registration with its id.
  void SetFileServices(const std::vector<ServiceConfig>& services);
  // Removes the registrations whose `remove-after` is over. Call it several times a second.
  void Tick();

  // Adds or replaces the instance that the JSON describes. An error changes nothing, here and below.
  absl::StatusOr<v1::Instance> Register(const std::string& json);
  // Removes the instances at `address`, or all if it is empty. Returns their number.
  absl::StatusOr<int> Unregister(const WatchConfig& service, const std::string& address);

 private:
  using Name = std::tuple<std::string, std::string, std::string>;  // namespace, service, id
  struct Registered {
    std::string json;
    ServiceConfig service;
  };
  using ByName = std::map<Name, Registered>;

  static Name NameOf(const ServiceConfig& service);
  static std::vector<ServiceConfig> Join(std::vector<ServiceConfig> from_file, ByName registered);
  // Both fill in the agent's own address.
  ServiceConfig Resolved(ServiceConfig service) const;
  std::vector<ServiceConfig> AllResolved(const ByName& registered) const;
  absl::Status Commit(ByName registered);

  LocalServices& services_;
  AgentLog& log_;
  const std::string file_;
  std::vector<ServiceConfig> from_file_;
  ByName registered_;
  gossip::Millis next_removal_ = 0;
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_API_REGISTRATIONS_H_
