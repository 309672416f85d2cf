#include "client/cli/plan/capacity.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace cairn::client {
namespace {

constexpr double kHeartbeatsPerTtl = 3;
constexpr double kMicrosecondsPerSecond = 1e6;

bool IsCoefficient(const nlohmann::json& json) {
  return json.is_object() && json.contains("once") && json["once"].is_number() && json.contains("each") &&
         json["each"].is_number();
}

}  // namespace

double FilesForSilentZone(const RegistrySize& size) {
  constexpr double kDefaultTimeoutS = 5;
  // Each failure is checked by its own member and by a second one, and siblings are asked too.
  constexpr double kRunsOfFailure = 3;
  const double silent = size.checked / size.members / 3;
  const double of_checks = silent * kRunsOfFailure * std::min(kDefaultTimeoutS / size.check_interval_s, 1.0);
  // Checks use three quarters of what the reserve leaves (common/descriptors.h). All clients may be at one
  // member.
  constexpr double kReserve = 1024;
  return size.checked == 0 ? 0 : (of_checks + size.clients + size.config_clients) * 4 / 3 + kReserve;
}

double CapacityModel::Resource::Of(const Amounts& amounts, double members) const {
  double total = idle * members;
  for (const auto& [kind, amount] : amounts) {
    const auto found = kinds.find(kind);
    if (found != kinds.end()) total += amount * (found->second.once + found->second.each * members);
  }
  return total;
}

absl::Status CapacityModel::Read(const nlohmann::json& json, const char* name,
                                 const std::vector<std::string>& kinds, Resource* resource) {
  const nlohmann::json part = json.is_object() && json.contains(name) ? json[name] : nlohmann::json();
  if (!part.is_object() || !part.contains("idle") || !part["idle"].is_number()) {
    return absl::InvalidArgumentError(absl::StrCat("the model has no ", name));
  }
  resource->idle = part["idle"].get<double>();
  for (const std::string& kind : kinds) {
    if (!part.contains(kind) || !IsCoefficient(part[kind])) {
      return absl::InvalidArgumentError(absl::StrCat("the model's ", name, " has no ", kind));
    }
    resource->kinds[kind] = {part[kind]["once"].get<double>(), part[kind]["each"].get<double>()};
  }
  return absl::OkStatus();
}

absl::StatusOr<CapacityModel> CapacityModel::Parse(const std::string& text) {
  const std::vector<std::string> work = {"changes", "heartbeat_calls", "heartbeats", "polls",     "polled",
                                         "events",  "releases",        "deliveries", "check_runs"};
  const nlohmann::json json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  CapacityModel model;
  absl::Status status = Read(json, "cpu_us", work, &model.cpu_us_);
  status.Update(Read(json, "network_bytes", work, &model.network_bytes_));
  status.Update(
      Read(json, "memory_bytes", {"instances", "watches", "config_watches", "checks"}, &model.memory_bytes_));
  if (!status.ok()) return status;
  return model;
}

CapacityNeed CapacityModel::Needs(const RegistrySize& size, Following following) const {
  const double heartbeats = (size.instances - size.checked) * kHeartbeatsPerTtl / size.ttl_s;
  const double followed = size.clients * size.services_per_client;
  Amounts work = {
      {"changes", size.changes_per_s},
      {"heartbeats", heartbeats},
      {"heartbeat_calls", heartbeats / size.heartbeats_per_call},
      {"releases", size.releases_per_s},
      {"check_runs", size.checked / size.check_interval_s},
      {"deliveries", size.releases_per_s * std::min(size.clients_per_config, size.config_clients)}};
  Amounts holdings = {
      {"instances", size.instances}, {"config_watches", size.config_clients}, {"checks", size.checked}};
  if (following == Following::kPolling) {
    work["polls"] = followed / size.poll_interval_s;
    work["polled"] = work["polls"] * size.instances_per_service;
  } else {
    // A change is told to those who follow its service.
    const double services = size.instances / size.instances_per_service;
    work["events"] = size.changes_per_s * followed / (services < 1 ? 1 : services);
    holdings["watches"] = followed;
  }
  return {.cpu_cores = cpu_us_.Of(work, size.members) / kMicrosecondsPerSecond,
          .network_bytes_per_s = network_bytes_.Of(work, size.members),
          .memory_bytes = memory_bytes_.Of(holdings, size.members)};
}

}  // namespace cairn::client
