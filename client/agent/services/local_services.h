// The services of this machine that the agent answers for: keeps them registered, checks them, and tells the
// registry how they are. It also gives their states to gossip.
//
// Thread safety: the thread that runs the io_context.
// Lifetime:      borrows everything it is given. Destroying it changes nothing in the registry.
#ifndef CAIRN_CLIENT_AGENT_SERVICES_LOCAL_SERVICES_H_
#define CAIRN_CLIENT_AGENT_SERVICES_LOCAL_SERVICES_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <tuple>
#include <vector>

#include "boost/asio/io_context.hpp"
#include "client/agent/checks/check_runner.h"
#include "client/agent/shared/agent_log.h"
#include "client/agent/shared/settings.h"
#include "client/registration_keeper.h"
#include "client/registry_client.h"
#include "client/terminal/json.h"

namespace cairn::agent {

class LocalServices {
 public:
  // `registry` may be nullptr. `on_change` is called whenever Instances() may have changed.
  LocalServices(boost::asio::io_context& io, client::RegistryClient* registry, AgentLog& log,
                std::function<void()> on_change);
  ~LocalServices();

  LocalServices(const LocalServices&) = delete;
  LocalServices& operator=(const LocalServices&) = delete;

  // These are all from now on: new ones are registered, changed ones anew, those that are missing are
  // deregistered. One that has not changed is left alone. Until its checks have decided, one that is healthy
  // in the registry stays so: neither a new start of the agent nor a change of its checks takes it out of
  // use.
  void Set(const std::vector<ServiceConfig>& services);

  // Services without an address get this one. They wait while it is empty.
  void SetOwnAddress(const std::string& address);
  const std::string& own_address() const { return own_address_; }

  // Puts the services on this node of Consul's catalog, so that its checks and its maintenance count for
  // them. An empty name means none. Registrations wait while it is not known.
  void SetNode(std::optional<std::string> node);

  // Each with its state, except those that the registry refuses and those that are overdue. After
  // StopKeeping, only those that their `on_stop` leaves in place. The services of the file come first, then
  // the healthy ones.
  std::vector<v1::Instance> Instances() const;

  // Says which instance of that service does not pass its checks. Returns an empty text if all do.
  std::string AilmentOf(const std::string& service) const;

  // Marks the services whose checks have failed for their `remove_after` as overdue. Returns true if any is.
  bool UpdateOverdue();
  bool IsOverdue(const ServiceConfig& config) const;
  // Starts the `remove_after` of a service again.
  void Renew(const ServiceConfig& config);

  // The end: no more checks and heartbeats. Waits for the call that is under way.
  void StopKeeping();
  // After StopKeeping, and when the io_context has done what was posted until then (word of the last
  // registrations): each service gets its `on_stop`. Waits for the registry, but when nobody answers only
  // once as long as the client's timeout.
  void TakeLeave();

  // For a person: each with its state, its checks, and what the registry says to it.
  client::Json Report() const;

 private:
  using Name = std::tuple<std::string, std::string, std::string>;  // namespace, service, id
  struct Service {
    ServiceConfig config;
    std::vector<std::unique_ptr<CheckRunner>> checks;
    // As the keeper was told, or has found it; STARTING: the registry is asked before it is registered.
    v1::InstanceState state = v1::INSTANCE_STATE_STARTING;
    int64_t generation = 0;  // 0: not registered yet
    std::chrono::steady_clock::time_point state_since = std::chrono::steady_clock::now();
    bool is_overdue = false;
    std::string refused;  // why, if the registry does not take it
  };

  client::RegistrationKeeper::Callbacks Callbacks();
  static Name NameOf(const v1::Instance& instance);
  void Keep(const Service& service);
  void BeginChecks(Service* service);
  void OnCheckChanged(const Name& name);
  void Registered(const Name& name, v1::InstanceState state, const v1::RegisterResult& result);
  void Refused(const Name& name, const absl::Status& status);
  void Trouble(const absl::Status& status);

  boost::asio::io_context& io_;
  client::RegistryClient* const registry_;
  AgentLog& log_;
  const std::function<void()> on_change_;
  bool stopped_ = false;
  std::mt19937_64 random_;  // for when checks run
  std::string own_address_;
  std::optional<std::string> node_ = "";
  std::vector<ServiceConfig> configured_;  // as Set got them
  std::map<Name, Service> services_;
  absl::Time trouble_logged_ = absl::InfinitePast();
  std::string last_trouble_;
  // The keeper's thread posts here; what it has posted may come later than the end of this object.
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  std::unique_ptr<client::RegistrationKeeper> keeper_;  // null without a registry, and after StopKeeping
};

}  // namespace cairn::agent

#endif  // CAIRN_CLIENT_AGENT_SERVICES_LOCAL_SERVICES_H_
