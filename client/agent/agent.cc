#include "client/agent/agent.h"

#include <chrono>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/post.hpp"

namespace cairn::agent {
namespace {

// A watch reports changes, but not that it has fallen silent or is current again.
constexpr std::chrono::milliseconds kAgentTickInterval{100};

absl::Status MakeDirectory(const std::string& path) {
  if (path.empty()) return absl::OkStatus();
  std::error_code error;
  std::filesystem::create_directories(path, error);
  if (!error && std::filesystem::is_directory(path, error)) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("snapshot-dir ", path, " cannot be made: ", error.message()));
}

}  // namespace

Agent::Agent(boost::asio::io_context& io, client::Client& client, AgentLog& log, const AgentConfig& config)
    : io_(io),
      log_(log),
      listen_host_(config.listen_host),
      listen_port_(config.listen_port),
      snapshot_dir_(config.snapshot_dir),
      has_cluster_(config.has_cluster),
      dns_config_(config.dns),
      mdns_config_(config.mdns),
      consul_config_(config.consul),
      registry_(client),
      gossip_(config.gossip ? std::make_unique<GossipLink>(
                                  io, log, config, *config.gossip, [this] { InstancesChanged(); },
                                  [this] { FollowAddress(); })
                            : nullptr),
      services_(io, has_cluster_ ? &registry_ : nullptr, log,
                [this] {
                  files_.UpdateHealth(services_);
                  Announce();
                }),
      registrations_(has_cluster_ ? nullptr
                                  : std::make_unique<Registrations>(services_, log, config.snapshot_dir)),
      watched_(client, gossip_ == nullptr ? nullptr : &gossip_->pool(), log, config,
               [this, &io, alive = std::weak_ptr<bool>(alive_)] {
                 boost::asio::post(io, [this, alive] {
                   if (alive.expired()) return;
                   InstancesChanged();
                   Announce();
                 });
               }),
      files_(client, log, config.snapshot_dir),
      api_(services_, watched_, files_, gossip_.get(), registrations_.get()),
      tick_timer_(io) {}

absl::StatusOr<std::unique_ptr<Agent>> Agent::Start(boost::asio::io_context& io, client::Client& client,
                                                    AgentLog& log, const AgentConfig& config) {
  if (absl::Status made = MakeDirectory(config.snapshot_dir); !made.ok()) return made;
  std::unique_ptr<Agent> agent(new Agent(io, client, log, config));
  absl::Status status = agent->Listen(client.options());
  if (status.ok() && agent->registrations_ != nullptr) status = agent->registrations_->Load();
  if (status.ok()) status = agent->Apply(config);
  if (!status.ok()) return status;
  if (config.gossip) agent->ScheduleTick();
  return agent;
}

absl::Status Agent::Listen(const client::ClientOptions& cluster) {
  if (listen_port_ != 0) {
    absl::StatusOr<std::unique_ptr<LocalHttp>> http =
        LocalHttp::Listen(io_, listen_host_, listen_port_,
                          has_cluster_ ? LocalHttp::Methods::kOnlyGet : LocalHttp::Methods::kAll,
                          [this](const LocalRequest& request) { return api_.Answer(request); });
    if (!http.ok()) return http.status();
    http_ = *std::move(http);
    log_.Info("answering", {{"address", absl::StrCat(listen_host_, ":", port())}});
  }
  if (consul_config_) {
    services_.SetNode(std::nullopt);
    const auto on_node = [this, alive = std::weak_ptr<bool>(alive_)](const std::string& node) {
      boost::asio::post(io_, [this, alive, node] {
        if (!alive.expired()) services_.SetNode(node);
      });
    };
    absl::StatusOr<std::unique_ptr<ConsulListener>> consul =
        ConsulListener::Start(*consul_config_, cluster, log_, on_node);
    if (!consul.ok()) return consul.status();
    consul_ = *std::move(consul);
    api_.Show(consul_.get());
  }
  if (dns_config_) {
    dns_ = std::make_unique<LocalDns>(io_, *dns_config_, watched_, consul_.get());
    if (absl::Status listening = dns_->Listen(); !listening.ok()) return listening;
  }
  if (mdns_config_) mdns_ = std::make_unique<LocalMdns>(io_, log_, *mdns_config_);
  return gossip_ == nullptr ? absl::OkStatus() : gossip_->Listen();
}

absl::Status Agent::CheckUnchanged(const AgentConfig& config) const {
  const auto changed = [](const char* what) {
    return absl::FailedPreconditionError(
        absl::StrCat(what, " cannot change while the agent runs: start it anew"));
  };
  if (config.listen_host != listen_host_ || config.listen_port != listen_port_) return changed("listen");
  if (config.snapshot_dir != snapshot_dir_) return changed("snapshot-dir");
  if (config.dns != dns_config_) return changed("dns, dns-domain or dns-browse");
  if (config.mdns.has_value() != mdns_config_.has_value() ||
      (config.mdns && mdns_config_ && config.mdns->interface != mdns_config_->interface)) {
    return changed("mdns");
  }
  if (config.consul != consul_config_) return changed("the section consul");
  if (config.has_cluster != has_cluster_) return changed("cluster");
  if (config.gossip.has_value() != (gossip_ != nullptr)) return changed("the use of gossip");
  if (config.gossip &&
      (config.gossip->listen != gossip_->config().listen || config.gossip->id != gossip_->config().id)) {
    return changed("the address of gossip");
  }
  return absl::OkStatus();
}

absl::Status Agent::Apply(const AgentConfig& config) {
  if (absl::Status unchanged = CheckUnchanged(config); !unchanged.ok()) return unchanged;
  if (config.gossip) {
    gossip_->Apply(*config.gossip, config.mdns);
    FollowAddress();
  }
  if (has_cluster_) {
    watched_.Set(config.watches, config.services);
    services_.Set(config.services);
  } else {
    registrations_->SetFileServices(config.services);
  }
  files_.Set(config.files);
  files_.UpdateHealth(services_);
  files_.UpdateInstances(watched_);
  if (dns_ != nullptr) dns_->NoteChange();
  if (consul_ != nullptr && std::exchange(has_started_, true)) consul_->Reload();
  return absl::OkStatus();
}

void Agent::Announce() {
  if (gossip_ == nullptr && mdns_ == nullptr) return;
  std::vector<v1::Instance> instances = services_.Instances();
  watched_.ImposeStates(instances);
  if (mdns_ != nullptr) mdns_->Announce(instances);
  if (gossip_ != nullptr) gossip_->Announce(std::move(instances));
}

void Agent::FollowAddress() {
  if (gossip_->ip() != services_.own_address()) services_.SetOwnAddress(gossip_->ip());
  if (mdns_ != nullptr) mdns_->AnnouncePool(gossip_->id(), gossip_->config().keys);
}

void Agent::ScheduleTick() {
  tick_timer_.expires_after(kAgentTickInterval);
  tick_timer_.async_wait([this, alive = std::weak_ptr<bool>(alive_)](const boost::system::error_code& error) {
    if (error || alive.expired() || is_stopping_) return;
    if (has_cluster_) {
      if (watched_.Tick()) InstancesChanged();
      gossip_->AnnounceDeaths(watched_.DeathsToAnnounce());
    } else {
      registrations_->Tick();
    }
    ScheduleTick();
  });
}

void Agent::InstancesChanged() {
  watched_.UpdateFallbacks();
  if (dns_ != nullptr) dns_->NoteChange();
  // Changes that arrive together share one update.
  if (std::exchange(update_is_posted_, true)) return;
  boost::asio::post(io_, [this, alive = std::weak_ptr<bool>(alive_)] {
    if (alive.expired()) return;
    update_is_posted_ = false;
    files_.UpdateInstances(watched_);
  });
}

void Agent::Stop(std::function<void()> done) {
  is_stopping_ = true;
  services_.StopKeeping();
  boost::asio::post(io_, [this, done = std::move(done)] {
    Announce();
    if (gossip_ == nullptr) services_.TakeLeave();
    files_.Stop();
    http_.reset();
    dns_.reset();
    if (gossip_ == nullptr) return done();
    // The pool is told first, because the registry may be away and let the agent wait.
    gossip_->Stop(/*leave=*/services_.Instances().empty(), [this, done] {
      if (has_cluster_) services_.TakeLeave();
      done();
    });
  });
}

}  // namespace cairn::agent
