#include "client/agent/consul/consul_listener.h"

#include <algorithm>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/co_spawn.hpp"
#include "boost/asio/detached.hpp"
#include "boost/asio/post.hpp"
#include "client/agent/consul/dns_lookups.h"
#include "client/agent/consul/forwarding.h"

namespace cairn::agent {
namespace {

class RunningConsulListener final : public ConsulListener {
 public:
  RunningConsulListener(ConsulConfig config, std::vector<server::CheckUrl> members, FreshLogins logins,
                        Logger& log, std::function<void(const std::string&)> on_node)
      : config_(std::move(config)),
        logins_(std::move(logins)),
        members_(io_, std::move(members), logins_, log,
                 [this] {
                   heartbeat_.BeatNow();
                   writes_.OnMove();
                 }),
        heartbeat_(io_, config_, members_, logins_, log,
                   {.on_node = std::move(on_node),
                    .summary = [this] { return services_.Summary(); },
                    .on_confirmed = [this](bool differs) { services_.OnHeartbeat(differs); }}),
        writes_(io_, members_, heartbeat_, config_.listen.port),
        services_(io_, config_, writes_, heartbeat_, logins_, log),
        dns_lookups_(io_, members_, logins_, log),
        forwarding_(members_, heartbeat_, writes_, services_, logins_),
        server_(io_.get_executor(), forwarding_.ServerOptions()) {}

  ~RunningConsulListener() override {
    io_.stop();
    if (thread_.joinable()) thread_.join();
    members_.Close();
    io_.shutdown();  // This destroys the coroutines, which use the other fields.
  }

  absl::Status Listen() {
    if (const absl::Status status = server_.Listen(config_.listen.host, config_.listen.port); !status.ok()) {
      return absl::FailedPreconditionError(absl::StrCat(
          "cannot listen on ", config_.listen.host, ":", config_.listen.port, " for Consul's clients: ",
          status.message(), ". Stop Consul's agent on this host, or change listen under consul:"));
    }
    UpdateReport();
    boost::asio::co_spawn(io_, members_.Run(), boost::asio::detached);
    boost::asio::co_spawn(io_, heartbeat_.Run(), boost::asio::detached);
    boost::asio::co_spawn(io_, services_.Run(), boost::asio::detached);
    boost::asio::co_spawn(io_, KeepReport(), boost::asio::detached);
    thread_ = std::thread([this] { io_.run(); });
    return absl::OkStatus();
  }

  void Reload() override {
    boost::asio::post(io_, [this] { services_.ReloadSoon(); });
  }

  bool Fetch(const WatchConfig& service) override { return dns_lookups_.Fetch(service); }
  FetchedService Find(const WatchConfig& service) const override { return dns_lookups_.Find(service); }

  void UpdateDatacenter(std::string* name) const override {
    const std::scoped_lock lock(mutex_);
    if (!datacenter_.empty()) *name = datacenter_;
  }

  nlohmann::ordered_json Report() const override {
    const std::scoped_lock lock(mutex_);
    return report_;
  }

 private:
  struct Loop : boost::asio::io_context {
    Loop() : io_context(1) {}
    using io_context::shutdown;
  };

  Async<void> KeepReport() {
    Wakeup pause(io_.get_executor());
    while (true) {
      co_await pause.WaitAtMost(std::chrono::milliseconds(250));
      UpdateReport();
    }
  }

  void UpdateReport() {
    const SteadyClock::duration age = SteadyClock::now() - heartbeat_.confirmed_at().value_or(started_at_);
    nlohmann::ordered_json report = {{"member", members_.member()},
                                     {"reachable", members_.reachable().ok()},
                                     {"node", heartbeat_.node()},
                                     {"heartbeat_confirmed", heartbeat_.confirmed_at().has_value()},
                                     {"heartbeat_age_ms", absl::ToInt64Milliseconds(absl::FromChrono(age))},
                                     {"connections", server_.connections()},
                                     {"services", services_.size()}};
    std::string problem =
        members_.reachable().ok() ? heartbeat_.problem() : std::string(members_.reachable().message());
    if (problem.empty()) problem = services_.problem();
    if (!problem.empty()) report["problem"] = problem;
    const std::scoped_lock lock(mutex_);
    report_ = std::move(report);
    datacenter_ = heartbeat_.datacenter();
  }

  const ConsulConfig config_;
  const FreshLogins logins_;
  const SteadyClock::time_point started_at_ = SteadyClock::now();
  Loop io_;
  MemberChoice members_;
  HostHeartbeat heartbeat_;
  FencedWrites writes_;
  HostServices services_;
  DnsLookups dns_lookups_;
  Forwarding forwarding_;
  HttpServer server_;
  mutable std::mutex mutex_;
  nlohmann::ordered_json report_ ABSL_GUARDED_BY(mutex_);
  std::string datacenter_ ABSL_GUARDED_BY(mutex_);
  std::thread thread_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ConsulListener>> ConsulListener::Start(
    const ConsulConfig& config, const client::ClientOptions& cluster, Logger& log,
    std::function<void(const std::string&)> on_node) {
  std::vector<server::CheckUrl> members;
  const char* scheme = cluster.ca_file.empty() && cluster.cert_file.empty() ? "http://" : "https://";
  for (const std::string& endpoint : cluster.endpoints) {
    absl::StatusOr<server::CheckUrl> url =
        server::ParseCheckUrl(absl::StrContains(endpoint, "://") ? endpoint : scheme + endpoint);
    if (!url.ok()) return url.status();
    members.push_back(*std::move(url));
  }
  if (members.empty())
    return absl::InvalidArgumentError("consul needs the members' addresses: pass --endpoints");
  absl::StatusOr<FreshLogins> logins = FreshLogins::Start(
      {std::ranges::any_of(members, &server::Url::tls), cluster.ca_file, cluster.cert_file, cluster.key_file,
       cluster.token_file, cluster.user, cluster.password, config.default_token_file});
  if (!logins.ok()) return logins.status();
  auto listener = std::make_unique<RunningConsulListener>(config, std::move(members), *std::move(logins), log,
                                                          std::move(on_node));
  if (absl::Status status = listener->Listen(); !status.ok()) return status;
  log.Info("answering Consul's clients",
           {{"address", absl::StrCat(config.listen.host, ":", config.listen.port)}});
  return listener;
}

}  // namespace cairn::agent
