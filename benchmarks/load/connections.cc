// Loads that open many connections. A client counts as served when its first linearizable get is answered.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <iostream>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "benchmarks/load/channel.h"
#include "benchmarks/load/workload.h"
#include "proto/etcd/rpc.pb.h"

namespace cairn::load {
namespace {

class Crowd {
 public:
  struct Plan {
    std::vector<std::string> endpoints;
    int at_once = 0;       // clients that wait for their answer at the same time
    bool keep = false;     // A served client keeps its connection.
    bool retries = false;  // A client connects again after a failure. Otherwise a failure ends the run.
  };

  Crowd(const Options& options, Meter& meter, Plan plan)
      : options_(options), meter_(meter), plan_(std::move(plan)), channels_(options.connections) {
    etcdserverpb::RangeRequest request;
    request.set_key("key/");
    request_ = request.SerializeAsString();
  }

  // Returns when all clients are served.
  absl::Status Run() {
    Admit();
    if (!reactor_.Run(Clock::now() + kPatience))
      return absl::DeadlineExceededError("some clients got no answer");
    return status_;
  }

  size_t retries() const { return retries_; }

 private:
  static constexpr auto kPatience = std::chrono::minutes(2);
  static constexpr auto kRetryAfter = std::chrono::milliseconds(100);
  // A handshake begins at the end of a turn. A longer turn would make the first clients look stalled.
  static constexpr size_t kConnectsPerTurn = 64;

  void Admit() {
    const size_t allowed = std::min(channels_.size(), served_ + static_cast<size_t>(plan_.at_once));
    const size_t end = std::min(allowed, begun_ + kConnectsPerTurn);
    while (begun_ < end) Connect(begun_++, Clock::now());
    if (begun_ < allowed) reactor_.At(Clock::now(), [this] { Admit(); });
  }

  void Connect(size_t client, Clock::time_point began) {
    // A channel must not be destroyed in its own callback, so a timer handles the result.
    auto done = [this, client, began](int code, std::string_view) {
      reactor_.At(Clock::now(), [this, client, began, code] { Finish(client, began, code); });
    };
    auto channel =
        Channel::Connect(reactor_, plan_.endpoints[client % plan_.endpoints.size()], options_.credentials);
    if (!channel.ok()) return done(kUnavailable, {});
    channels_[client] = *std::move(channel);
    channels_[client]->Call("/etcdserverpb.KV/Range", request_, done);
  }

  void Finish(size_t client, Clock::time_point began, int code) {
    if (code != kOk || !plan_.keep) channels_[client].reset();
    if (code == kOk) {
      meter_.Time(Clock::now() - began);
      meter_.Count(1);
      if (++served_ == channels_.size()) return reactor_.Stop();
      if (static_cast<size_t>(plan_.at_once) < channels_.size()) Admit();
    } else if (code == kUnavailable && plan_.retries) {
      ++retries_;
      reactor_.At(Clock::now() + kRetryAfter, [this, client, began] { Connect(client, began); });
    } else {
      status_ = absl::UnknownError("a client's get ended with gRPC code " + std::to_string(code));
      reactor_.Stop();
    }
  }

  const Options& options_;
  Meter& meter_;
  const Plan plan_;
  Reactor reactor_;
  std::vector<std::unique_ptr<Channel>> channels_;
  std::string request_;
  absl::Status status_;
  size_t begun_ = 0;
  size_t served_ = 0;
  size_t retries_ = 0;
};

}  // namespace

absl::Status RunConnect(const Options& options, Meter& meter) {
  Crowd crowd(options, meter, {.endpoints = options.endpoints, .at_once = options.outstanding});
  meter.Open();
  absl::Status status = crowd.Run();
  meter.Close();
  return status;
}

absl::Status RunHold(const Options& options, Meter& meter) {
  Crowd crowd(options, meter, {.endpoints = options.endpoints, .at_once = options.outstanding, .keep = true});
  if (absl::Status status = crowd.Run(); !status.ok()) return status;
  std::cout << "ready" << std::endl;
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  return absl::OkStatus();
}

absl::Status RunReconnect(const Options& options, Meter& meter) {
  if (options.kill_pid <= 0 || options.endpoints.size() < 2)
    return absl::InvalidArgumentError("--kill-pid and at least two endpoints are required");
  {
    Crowd before(options, meter,
                 {.endpoints = {options.endpoints.front()}, .at_once = options.outstanding, .keep = true});
    if (absl::Status status = before.Run(); !status.ok()) return status;
    meter.Open();
    kill(options.kill_pid, SIGKILL);
  }
  Crowd after(options, meter,
              {.endpoints = {options.endpoints.begin() + 1, options.endpoints.end()},
               .at_once = options.connections,
               .keep = true,
               .retries = true});
  absl::Status status = after.Run();
  meter.Close();
  meter.Set("retries", static_cast<double>(after.retries()));
  return status;
}

}  // namespace cairn::load
