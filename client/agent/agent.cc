#include "client/agent/agent.h"

#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "boost/asio/post.hpp"

namespace cairn::agent {
namespace {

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
      dns_config_(config.dns),
      registry_(client),
      gossip_(config.gossip ? std::make_unique<GossipLink>(io, log, *config.gossip, config.snapshot_dir,
                                                           [this] { InstancesChanged(); })
                            : nullptr),
      services_(io, gossip_ == nullptr ? &registry_ : nullptr, log,
                [this] {
                  if (gossip_ != nullptr) gossip_->Announce(services_.Instances());
                }),
      registrations_(gossip_ == nullptr
                         ? nullptr
                         : std::make_unique<Registrations>(services_, log, config.snapshot_dir)),
      watched_(client, gossip_ == nullptr ? nullptr : &gossip_->pool(), log, config.snapshot_dir,
               [this, &io, alive = std::weak_ptr<bool>(alive_)] {
                 boost::asio::post(io, [this, alive] {
                   if (!alive.expired()) InstancesChanged();
                 });
               }),
      files_(client, log, config.snapshot_dir),
      api_(services_, watched_, files_, gossip_.get(), registrations_.get()) {}

absl::StatusOr<std::unique_ptr<Agent>> Agent::Start(boost::asio::io_context& io, client::Client& client,
                                                    AgentLog& log, const AgentConfig& config) {
  if (absl::Status made = MakeDirectory(config.snapshot_dir); !made.ok()) return made;
  std::unique_ptr<Agent> agent(new Agent(io, client, log, config));
  absl::Status status = agent->Listen();
  if (status.ok() && agent->registrations_ != nullptr) status = agent->registrations_->Load();
  if (status.ok()) status = agent->Apply(config);
  if (!status.ok()) return status;
  return agent;
}

absl::Status Agent::Listen() {
  if (listen_port_ != 0) {
    absl::StatusOr<std::unique_ptr<LocalHttp>> http =
        LocalHttp::Listen(io_, listen_host_, listen_port_,
                          gossip_ == nullptr ? LocalHttp::Methods::kOnlyGet : LocalHttp::Methods::kAll,
                          [this](const LocalRequest& request) { return api_.Answer(request); });
    if (!http.ok()) return http.status();
    http_ = *std::move(http);
    log_.Info("answering", {{"address", absl::StrCat(listen_host_, ":", port())}});
  }
  if (dns_config_) {
    dns_ = std::make_unique<LocalDns>(io_, *dns_config_, watched_);
    if (absl::Status listening = dns_->Listen(); !listening.ok()) return listening;
  }
  return gossip_ == nullptr ? absl::OkStatus() : gossip_->Listen();
}

absl::Status Agent::CheckUnchanged(const AgentConfig& config) const {
  const auto changed = [](const char* what) {
    return absl::FailedPreconditionError(
        absl::StrCat(what, " cannot change while the agent runs: start it anew"));
  };
  if (config.listen_host != listen_host_ || config.listen_port != listen_port_) return changed("listen");
  if (config.snapshot_dir != snapshot_dir_) return changed("snapshot-dir");
  if (config.dns != dns_config_) return changed("dns or dns-domain");
  if (config.gossip.has_value() != (gossip_ != nullptr)) return changed("cluster");
  if (config.gossip &&
      (config.gossip->listen != gossip_->config().listen || config.gossip->id != gossip_->config().id)) {
    return changed("the address of gossip");
  }
  return absl::OkStatus();
}

absl::Status Agent::Apply(const AgentConfig& config) {
  if (absl::Status unchanged = CheckUnchanged(config); !unchanged.ok()) return unchanged;
  if (config.gossip) {
    if (absl::Status fits = registrations_->SetFileServices(config.services); !fits.ok()) return fits;
    gossip_->Apply(*config.gossip);
  } else {
    watched_.Set(config.watches);
    services_.Set(config.services);
  }
  files_.Set(config.files);
  files_.UpdateInstances(watched_);
  if (dns_ != nullptr) dns_->NoteChange();
  return absl::OkStatus();
}

void Agent::InstancesChanged() {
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
  services_.StopKeeping();
  boost::asio::post(io_, [this, done = std::move(done)] {
    if (gossip_ == nullptr) services_.TakeLeave();
    files_.Stop();
    http_.reset();
    dns_.reset();
    if (gossip_ == nullptr) return done();
    const std::vector<v1::Instance> remaining = services_.Instances();
    if (!remaining.empty()) gossip_->Announce(remaining);
    gossip_->Stop(/*leave=*/remaining.empty(), done);
  });
}

}  // namespace cairn::agent
