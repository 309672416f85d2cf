#include "client/agent/services/local_services.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "boost/asio/post.hpp"
#include "client/agent/services/loop_pulse.h"
#include "client/error.h"
#include "client/terminal/service_text.h"
#include "common/names/consul_host.h"
#include "common/utf8.h"

namespace cairn::agent {
namespace {

using client::Json;

constexpr absl::Duration kTroubleEvery = absl::Minutes(1);
constexpr size_t kMostNoteBytes = 1024;  // as the registry takes it

v1::InstanceId IdOf(const v1::Instance& instance, int64_t generation) {
  v1::InstanceId id;
  id.set_namespace_(instance.namespace_());
  id.set_service(instance.service());
  id.set_id(instance.id());
  id.set_generation(generation);
  return id;
}

}  // namespace

LocalServices::LocalServices(boost::asio::io_context& io, client::RegistryClient* registry, AgentLog& log,
                             std::function<void()> on_change)
    : io_(io),
      registry_(registry),
      log_(log),
      on_change_(std::move(on_change)),
      random_(std::random_device{}()),
      keeper_(registry == nullptr ? nullptr
                                  : std::make_unique<client::RegistrationKeeper>(*registry, Callbacks())) {}

LocalServices::~LocalServices() = default;

client::RegistrationKeeper::Callbacks LocalServices::Callbacks() {
  const auto post = [this, alive = std::weak_ptr<bool>(alive_)](auto action) {
    boost::asio::post(io_, [alive, action = std::move(action)] {
      if (!alive.expired()) action();
    });
  };
  return {
      .on_registered =
          [this, post](const v1::Instance& instance, const v1::RegisterResult& result) {
            post([this, name = NameOf(instance), state = instance.state(), result] {
              Registered(name, state, result);
            });
          },
      .on_refused =
          [this, post](const v1::Instance& instance, const absl::Status& status) {
            post([this, name = NameOf(instance), status] { Refused(name, status); });
          },
      .on_trouble = [this, post](const absl::Status& status) { post([this, status] { Trouble(status); }); },
      .is_alive =
          [this, pulse = LoopPulse(io_), was_alive = true]() mutable {
            const bool is_alive = pulse.Beats();
            if (std::exchange(was_alive, is_alive) && !is_alive)
              log_.Error(
                  "the checks have stopped, so the heartbeats stop too: see whether snapshot-dir hangs");
            return is_alive;
          },
      .on_warning =
          [this](const v1::Instance& instance, const std::string& warning) {
            log_.Warn(warning, {{"service", instance.service()}, {"id", instance.id()}});
          }};
}

LocalServices::Name LocalServices::NameOf(const v1::Instance& instance) {
  return {instance.namespace_(), instance.service(), instance.id()};
}

void LocalServices::Set(const std::vector<ServiceConfig>& services) {
  configured_ = services;
  std::set<Name> wanted;
  for (ServiceConfig config : configured_) {
    config.instance = WithOwnAddress(std::move(config.instance), own_address_);
    const Name name = NameOf(config.instance);
    if (config.instance.address().empty() || !wanted.insert(name).second) continue;
    const auto [found, is_new] = services_.try_emplace(name);
    Service& service = found->second;
    if (!is_new && service.config == config) continue;
    const bool same_checks = !is_new && service.config.checks == config.checks && service.refused.empty();
    service.config = config;
    service.state_since = std::chrono::steady_clock::now();
    service.is_overdue = false;
    if (!std::exchange(service.refused, "").empty()) service.state = v1::INSTANCE_STATE_STARTING;
    if (!same_checks) BeginChecks(&service);
    Keep(service);
  }
  for (auto each = services_.begin(); each != services_.end();) {
    if (wanted.count(each->first) > 0) {
      ++each;
      continue;
    }
    const auto& [name_space, service, id] = each->first;
    log_.Info("no longer kept", {{"service", service}, {"id", id}});
    if (keeper_ != nullptr) keeper_->Drop(name_space, service, id);
    each = services_.erase(each);
  }
  on_change_();
}

void LocalServices::Keep(const Service& service) {
  if (keeper_ == nullptr || !node_.has_value()) return;
  v1::Instance instance = service.config.instance;
  instance.set_state(service.state);
  if (!node_->empty()) (*instance.mutable_metadata())[consul_host::kHostKey] = *node_;
  keeper_->Keep(std::move(instance), /*resume=*/service.state == v1::INSTANCE_STATE_STARTING);
}

void LocalServices::SetNode(std::optional<std::string> node) {
  node_ = std::move(node);
  for (const auto& [name, service] : services_) {
    if (service.refused.empty()) Keep(service);
  }
}

void LocalServices::SetOwnAddress(const std::string& address) {
  own_address_ = address;
  const auto needs_it = [](const ServiceConfig& config) { return config.instance.address().empty(); };
  if (!stopped_ && std::ranges::any_of(configured_, needs_it)) Set(std::vector(configured_));
}

std::vector<v1::Instance> LocalServices::Instances() const {
  std::vector<v1::Instance> instances;
  std::vector<v1::Instance> requested;
  for (const auto& [name, service] : services_) {
    const ServiceConfig::OnStop on_stop = stopped_ ? service.config.on_stop : ServiceConfig::OnStop::kKeep;
    if (on_stop == ServiceConfig::OnStop::kDeregister || !service.refused.empty() || service.is_overdue)
      continue;
    (service.config.is_from_request ? requested : instances)
        .emplace_back(service.config.instance)
        .set_state(on_stop == ServiceConfig::OnStop::kDrain
                       ? v1::INSTANCE_STATE_DRAINING
                       : service.config.set_state.value_or(service.state));
  }
  std::ranges::stable_partition(requested, client::IsHealthy);
  std::ranges::move(requested, std::back_inserter(instances));
  return instances;
}

std::string LocalServices::AilmentOf(const std::string& service) const {
  if (service.empty()) return "";
  for (const auto& [name, one] : services_) {
    if (std::get<1>(name) != service || one.state == v1::INSTANCE_STATE_PASSING) continue;
    const bool is_starting = one.state == v1::INSTANCE_STATE_STARTING;
    const char* what = is_starting                               ? "is starting"
                       : one.state == v1::INSTANCE_STATE_WARNING ? "warns"
                                                                 : "is critical";
    return absl::StrCat("instance ", std::get<2>(name), " of ", service, " ", what);
  }
  return "";
}

bool LocalServices::UpdateOverdue() {
  bool changed = false;
  bool any = false;
  for (auto& [name, service] : services_) {
    const absl::Duration time = absl::FromChrono(std::chrono::steady_clock::now() - service.state_since);
    if (!service.is_overdue && service.state == v1::INSTANCE_STATE_CRITICAL &&
        time >= service.config.remove_after) {
      log_.Info("removed, because its checks have failed for remove-after",
                {{"service", std::get<1>(name)}, {"id", std::get<2>(name)}});
      service.is_overdue = changed = true;
    }
    any |= service.is_overdue;
  }
  if (changed) on_change_();
  return any;
}

bool LocalServices::IsOverdue(const ServiceConfig& config) const {
  const auto found = services_.find(NameOf(WithOwnAddress(config.instance, own_address_)));
  return found != services_.end() && found->second.is_overdue;
}

void LocalServices::Renew(const ServiceConfig& config) {
  const auto found = services_.find(NameOf(WithOwnAddress(config.instance, own_address_)));
  if (found == services_.end()) return;
  found->second.state_since = std::chrono::steady_clock::now();
  if (std::exchange(found->second.is_overdue, false)) on_change_();
}

void LocalServices::BeginChecks(Service* service) {
  const Name name = NameOf(service->config.instance);
  service->checks.clear();
  for (const CheckConfig& check : service->config.checks) {
    service->checks.push_back(
        std::make_unique<CheckRunner>(io_, check, random_, [this, name] { OnCheckChanged(name); }));
  }
  if (service->checks.empty()) service->state = v1::INSTANCE_STATE_PASSING;
}

void LocalServices::OnCheckChanged(const Name& name) {
  const auto found = services_.find(name);
  if (found == services_.end()) return;
  Service& service = found->second;
  v1::InstanceState state = v1::INSTANCE_STATE_PASSING;
  const CheckRunner* worst = nullptr;
  for (const auto& check : service.checks) {
    if (worst == nullptr || Worse(state, check->state()) != state) worst = check.get();
    state = Worse(state, check->state());
  }
  // STARTING: not all have decided, and none is critical.
  if (worst == nullptr || state == service.state || state == v1::INSTANCE_STATE_STARTING) return;
  service.state = state;
  service.state_since = std::chrono::steady_clock::now();
  service.is_overdue = false;
  std::string note = absl::StrCat("check ", worst->config().name, ": ", worst->text());
  note.resize(CutText(note, kMostNoteBytes).size());
  const auto& [name_space, service_name, id] = name;
  log_.Info("state changed",
            {{"service", service_name}, {"id", id}, {"state", client::StateName(state)}, {"why", note}});
  if (keeper_ != nullptr) keeper_->SetState(name_space, service_name, id, state, note);
  on_change_();
}

void LocalServices::Registered(const Name& name, v1::InstanceState state, const v1::RegisterResult& result) {
  const auto found = services_.find(name);
  if (found == services_.end()) return;
  found->second.generation = result.generation();
  found->second.refused.clear();
  if (found->second.state == v1::INSTANCE_STATE_STARTING) found->second.state = state;
  log_.Info("registered", {{"service", std::get<1>(name)},
                           {"id", std::get<2>(name)},
                           {"generation", result.generation()},
                           {"ttl", absl::Seconds(result.ttl_s())}});
  on_change_();
}

void LocalServices::Refused(const Name& name, const absl::Status& status) {
  const auto found = services_.find(name);
  if (found == services_.end()) return;
  found->second.refused = std::string(status.message());
  found->second.checks.clear();
  log_.Error("the registry does not take it: correct the configuration file, then reload",
             {{"service", std::get<1>(name)}, {"id", std::get<2>(name)}, {"error", status}});
  on_change_();
}

// The keeper tries again and again; a line each time would say nothing new.
void LocalServices::Trouble(const absl::Status& status) {
  const absl::Time now = absl::Now();
  if (status.message() == last_trouble_ && now - trouble_logged_ < kTroubleEvery) return;
  last_trouble_ = std::string(status.message());
  trouble_logged_ = now;
  if (absl::IsPermissionDenied(status))
    return log_.Error("the agent's user lacks a right; trying again", {{"error", status}});
  log_.Warn("the registry takes nothing at present; trying again", {{"error", status}});
}

void LocalServices::StopKeeping() {
  for (auto& [name, service] : services_) service.checks.clear();
  keeper_.reset();
  stopped_ = true;
}

void LocalServices::TakeLeave() {
  // Whoever stops the agent has not the time to wait for each service that nobody answers.
  absl::Status nobody_answers;
  const auto note = [&nobody_answers](const absl::Status& status) {
    // Other errors come at once, as in an election, and say nothing of the next call.
    if (absl::IsDeadlineExceeded(status) || client::IsNoConnection(status)) nobody_answers = status;
  };
  v1::DeregisterRequest removals;
  const auto remove = [&] {
    if (removals.instances().empty()) return;
    const auto response = nobody_answers.ok() ? registry_->Deregister(removals) : nobody_answers;
    if (response.ok()) {
      log_.Info("deregistered", {{"instances", removals.instances_size() - response->not_found_size()}});
    } else {
      log_.Error("not deregistered: their TTL runs out instead",
                 {{"instances", removals.instances_size()}, {"error", response.status()}});
      note(response.status());
    }
    removals.Clear();
  };
  for (const auto& [name, service] : services_) {
    const v1::InstanceId id = IdOf(service.config.instance, service.generation);
    if (!service.refused.empty()) continue;
    if (service.config.on_stop == ServiceConfig::OnStop::kDeregister) {
      *removals.add_instances() = id;
      if (removals.instances_size() == client::kMostRemovals) remove();
    } else if (service.config.on_stop == ServiceConfig::OnStop::kDrain) {
      v1::DrainRequest request;
      *request.mutable_instance() = id;
      request.set_note("its agent has ended");
      const auto response = nobody_answers.ok() ? registry_->Drain(request) : nobody_answers;
      if (response.ok()) {
        log_.Info("drained", {{"service", id.service()}, {"id", id.id()}});
      } else {
        log_.Error("not drained: its TTL runs out instead",
                   {{"service", id.service()}, {"id", id.id()}, {"error", response.status()}});
        note(response.status());
      }
    }
  }
  remove();
}

Json LocalServices::Report() const {
  Json report = Json::array();
  for (const auto& [name, service] : services_) {
    Json each = {
        {"namespace", std::get<0>(name)},
        {"service", std::get<1>(name)},
        {"id", std::get<2>(name)},
        {"state", client::StateName(service.config.set_state.value_or(service.state))},
        {"registered", registry_ == nullptr || (service.generation != 0 && service.refused.empty())}};
    if (service.is_overdue) each["registered"] = false;
    if (service.generation != 0) each["generation"] = service.generation;
    if (!service.refused.empty()) each["refused"] = service.refused;
    each["checks"] = Json::array();
    for (const auto& check : service.checks) {
      each["checks"].push_back({{"name", check->config().name},
                                {"state", client::StateName(check->state())},
                                {"text", check->text()}});
    }
    report.push_back(std::move(each));
  }
  return report;
}

}  // namespace cairn::agent
