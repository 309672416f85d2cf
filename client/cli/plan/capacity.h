// What a registry and configurations of a certain size need: the linear model of
// docs/internals/capacity-model.md, with coefficients that benchmarks/capacity has measured.
//
// Thread safety: plain values.
#ifndef CAIRN_CLIENT_CLI_PLAN_CAPACITY_H_
#define CAIRN_CLIENT_CLI_PLAN_CAPACITY_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "nlohmann/json.hpp"

namespace cairn::client {

// A registry and configurations as their users see them. Rates, `clients` and `config_clients` may be 0.
struct RegistrySize {
  double instances = 1;
  double clients = 1;
  double changes_per_s = 0;  // registrations, deregistrations and changes of state, all together
  double members = 3;
  double instances_per_service = 10;
  double ttl_s = 15;  // three heartbeats in each
  double heartbeats_per_call = 1;
  double services_per_client = 1;
  double poll_interval_s = 5;  // of clients that poll
  double config_clients = 0;   // that watch a configuration
  double clients_per_config = 10;
  double releases_per_s = 0;  // of all configurations together
  double checked = 0;         // of `instances`; these have an HTTP check instead of a TTL
  double check_interval_s = 10;
};

// The limit on open files that a member needs while a third of the checked instances is silent.
double FilesForSilentZone(const RegistrySize& size);

// How clients know what has changed.
enum class Following { kWatches, kPolling };

// Of all members together.
struct CapacityNeed {
  double cpu_cores = 0;
  double network_bytes_per_s = 0;  // payload of TCP, to clients and between members
  double memory_bytes = 0;
};

class CapacityModel {
 public:
  // The JSON of docs/capacity.json's "model". INVALID_ARGUMENT: something is missing.
  static absl::StatusOr<CapacityModel> Parse(const std::string& json);

  CapacityNeed Needs(const RegistrySize& size, Following following) const;

 private:
  using Amounts = std::map<std::string, double>;
  struct Coefficient {
    double once = 0;  // for what one member does
    double each = 0;  // for what every member does
  };
  struct Resource {
    double idle = 0;  // of a member
    std::map<std::string, Coefficient> kinds;

    double Of(const Amounts& amounts, double members) const;
  };

  static absl::Status Read(const nlohmann::json& json, const char* name,
                           const std::vector<std::string>& kinds, Resource* resource);

  Resource cpu_us_, network_bytes_, memory_bytes_;
};

}  // namespace cairn::client

#endif  // CAIRN_CLIENT_CLI_PLAN_CAPACITY_H_
