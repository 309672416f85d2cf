#include "client/agent/host/host_checks.h"

#include <map>
#include <mutex>
#include <random>
#include <string>
#include <thread>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "boost/asio/executor_work_guard.hpp"
#include "boost/asio/post.hpp"
#include "client/agent/checks/check_runner.h"
#include "common/names/checks.h"

namespace cairn::agent {
namespace {

using CheckConfigs = std::map<std::string, CheckConfig>;  // by stamp

// Nomad registers checks for the address that it listens on.
std::string HostToProbe(const std::string& address) {
  if (address.empty() || address == "0.0.0.0") return "127.0.0.1";
  return address == "::" ? "::1" : address;
}

CheckConfig ConfigOfListed(const internal::HostCheck& listed) {
  using enum CheckConfig::Kind;
  const v1::Check& run = listed.run();
  const v1::HttpCheck& http = run.http();
  CheckConfig config;
  config.kind = run.has_http() ? kHttp : run.has_tcp() ? kTcp : run.has_grpc() ? kGrpc : kCommand;
  config.host = HostToProbe(run.address());
  config.port = static_cast<uint16_t>(run.port());
  config.path = run.has_grpc() ? run.grpc().service() : http.path();
  config.command.assign(listed.command().begin(), listed.command().end());
  config.method = http.method();
  for (const v1::HttpHeader& header : http.headers())
    config.headers.emplace_back(header.name(), header.value());
  config.body = http.body();
  config.tls = http.tls() || run.tcp().tls() || run.grpc().tls();
  config.tls_skip_verify =
      http.tls_skip_verify() || run.tcp().tls_skip_verify() || run.grpc().tls_skip_verify();
  config.tls_server_name = run.tls_server_name();
  config.redirects =
      http.disable_redirects() ? CheckConfig::Redirects::kNone : CheckConfig::Redirects::kToAnyHost;
  config.interval = server::IntervalOf(run);
  config.timeout = server::TimeoutOf(run);
  config.passing_after = static_cast<int>(server::PassingAfter(run));
  config.failing_after = static_cast<int>(server::FailingAfter(run));
  config.warning_after = static_cast<int>(run.warning_after());
  // A script whose words the agent has not accepted must fail.
  if (config.kind == kCommand && config.command.empty()) config.command = {"sh", "-c", "exit 2"};
  return config;
}

}  // namespace

class HostChecks::Runners {
 public:
  explicit Runners(std::function<void()> on_change) : on_change_(std::move(on_change)) {}
  ~Runners() {
    boost::asio::post(io_, [this] {
      running_.clear();
      io_.stop();
    });
    thread_.join();
  }

  void Follow(CheckConfigs wanted) {
    {
      const std::scoped_lock lock(mutex_);
      std::erase_if(results_, [&wanted](const auto& result) { return !wanted.contains(result.first); });
    }
    boost::asio::post(io_, [this, wanted = std::move(wanted)] {
      std::erase_if(running_, [&wanted](const auto& runner) { return !wanted.contains(runner.first); });
      for (const auto& [stamp, config] : wanted) {
        if (running_.contains(stamp)) continue;
        running_.try_emplace(stamp, io_, config, random_, [this, stamp = stamp] { TakeResult(stamp); });
      }
    });
  }

  void AddResult(internal::HostCheck& check) const {
    const std::scoped_lock lock(mutex_);
    const auto found = results_.find(check.stamp());
    if (found == results_.end()) return;
    check.set_state(found->second.first);
    check.set_note(found->second.second);
  }

 private:
  void TakeResult(const std::string& stamp) {
    constexpr size_t kMostNoteBytes = 1024;
    const CheckRunner& runner = running_.at(stamp);
    {
      const std::scoped_lock lock(mutex_);
      results_[stamp] = {runner.state(), runner.text().substr(0, kMostNoteBytes)};
    }
    on_change_();
  }

  const std::function<void()> on_change_;
  boost::asio::io_context io_{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> work_{io_.get_executor()};
  std::mt19937_64 random_{std::random_device()()};
  std::map<std::string, CheckRunner> running_;  // used on the own thread
  mutable std::mutex mutex_;
  std::map<std::string, std::pair<v1::InstanceState, std::string>> results_ ABSL_GUARDED_BY(mutex_);
  std::thread thread_{[this] { io_.run(); }};
};

HostChecks::HostChecks(std::function<void()> on_change) : on_change_(std::move(on_change)) {}
HostChecks::~HostChecks() = default;

void HostChecks::Follow(const internal::HostList& list) {
  CheckConfigs wanted;
  for (const internal::HostService& service : list.services()) {
    for (const internal::HostCheck& check : service.checks()) {
      if (!check.run().has_ttl()) wanted.emplace(check.stamp(), ConfigOfListed(check));
    }
  }
  if (runners_ == nullptr && !wanted.empty()) runners_ = std::make_unique<Runners>(on_change_);
  if (runners_ != nullptr) runners_->Follow(std::move(wanted));
}

void HostChecks::AddResults(internal::HostList& summary) const {
  if (runners_ == nullptr) return;
  for (internal::HostService& service : *summary.mutable_services()) {
    for (internal::HostCheck& check : *service.mutable_checks()) runners_->AddResult(check);
  }
}

}  // namespace cairn::agent
