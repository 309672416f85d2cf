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
      registry_(client),
      services_(io, registry_, log),
      watched_(client, log, config.snapshot_dir,
               [this, &io, alive = std::weak_ptr<bool>(alive_)] {
                 boost::asio::post(io, [this, alive] {
                   if (!alive.expired()) files_.UpdateInstances(watched_);
                 });
               }),
      files_(client, log, config.snapshot_dir),
      api_(services_, watched_, files_) {}

absl::StatusOr<std::unique_ptr<Agent>> Agent::Start(boost::asio::io_context& io, client::Client& client,
                                                    AgentLog& log, const AgentConfig& config) {
  if (absl::Status made = MakeDirectory(config.snapshot_dir); !made.ok()) return made;
  std::unique_ptr<Agent> agent(new Agent(io, client, log, config));
  if (config.listen_port != 0) {
    absl::StatusOr<std::unique_ptr<LocalHttp>> http = LocalHttp::Listen(
        io, config.listen_host, config.listen_port,
        [raw = agent.get()](const std::string& target) { return raw->api_.Answer(target); });
    if (!http.ok()) return http.status();
    agent->http_ = *std::move(http);
    log.Info("answering", {{"address", absl::StrCat(config.listen_host, ":", agent->port())}});
  }
  agent->watched_.Set(config.watches);
  agent->services_.Set(config.services);
  agent->files_.Set(config.files);
  agent->files_.UpdateInstances(agent->watched_);
  return agent;
}

absl::Status Agent::Apply(const AgentConfig& config) {
  if (config.listen_host != listen_host_ || config.listen_port != listen_port_) {
    return absl::FailedPreconditionError("listen cannot change while the agent runs: start it anew");
  }
  if (config.snapshot_dir != snapshot_dir_) {
    return absl::FailedPreconditionError("snapshot-dir cannot change while the agent runs: start it anew");
  }
  watched_.Set(config.watches);
  services_.Set(config.services);
  files_.Set(config.files);
  files_.UpdateInstances(watched_);
  return absl::OkStatus();
}

void Agent::Stop(std::function<void()> done) {
  services_.StopKeeping();
  boost::asio::post(io_, [this, done = std::move(done)] {
    services_.TakeLeave();
    files_.Stop();
    http_.reset();
    done();
  });
}

}  // namespace cairn::agent
