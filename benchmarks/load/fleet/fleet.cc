// Runs the hosts, and takes one command a line from the standard input. benchmarks/fleet sends them.
//
//   start N      starts N hosts a second
//   deploy N     replaces N instances a second; 0 ends that
//   release      publishes a configuration
//   die N        ends every Nth host
//   drop-event   plants a fault in the checker's input
//   mute         plants an early expiry of the first host's instances
//   report       prints the figures since the last reset, as a line of JSON
//   reset        starts the figures again
#include <fcntl.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <deque>
#include <iostream>
#include <numeric>
#include <optional>
#include <sstream>
#include <utility>

#include "benchmarks/load/fleet/host.h"
#include "benchmarks/load/workload.h"
#include "common/file.h"
#include "nlohmann/json.hpp"

namespace cairn::load::fleet {
namespace {

constexpr auto kSampleInterval = std::chrono::milliseconds(100);

double SecondsOf(Clock::duration duration) { return std::chrono::duration<double>(duration).count(); }

double PercentileOf(std::vector<float>& values, double part) {
  if (values.empty()) return 0;
  const auto place = values.begin() + static_cast<ptrdiff_t>(part * static_cast<double>(values.size() - 1));
  std::nth_element(values.begin(), place, values.end());
  return *place;
}

// Measures how far the generator is behind. The probe's event waits behind those of all ready sockets.
class LagProbe final : Reactor::Handler {
 public:
  explicit LagProbe(Reactor& reactor) { reactor.Add(event_.get(), this); }

  void Send(Clock::time_point due) {
    if (sent_at_.has_value()) return;
    sent_at_ = due;
    eventfd_write(event_.get(), 1);
  }

  Clock::duration longest = {};

 private:
  void OnReadable() override {
    if (sent_at_.has_value()) longest = std::max(longest, Clock::now() - *sent_at_);
    sent_at_.reset();
  }
  void OnWritable() override {}
  void Flush() override {}

  const FileDescriptor event_{eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
  std::optional<Clock::time_point> sent_at_;
};

class Fleet final : Reactor::Handler {
 public:
  Fleet(const Options& options, const Layout& layout)
      : world_{.layout = layout, .ttl_s = options.ttl_s, .page_ports = options.page_ports},
        random_(options.seed),
        order_(layout.slots) {
    for (uint32_t number = 0; number < layout.hosts; ++number)
      hosts_.emplace_back(options, reactor_, world_, random_, number);
    std::iota(order_.begin(), order_.end(), 0);
    std::ranges::shuffle(order_, random_);
  }

  absl::Status Run() {
    fcntl(STDIN_FILENO, F_SETFL, O_NONBLOCK);
    reactor_.Add(STDIN_FILENO, this);
    Sample(Clock::now());
    reactor_.Run(Clock::time_point::max());
    return status_;
  }

 private:
  void OnReadable() override {
    std::array<char, 256> bytes;
    ssize_t size = 0;
    while ((size = read(STDIN_FILENO, bytes.data(), bytes.size())) > 0)
      input_.append(bytes.data(), static_cast<size_t>(size));
    if (size == 0) reactor_.Stop();
    for (size_t end = input_.find('\n'); end != std::string::npos; end = input_.find('\n')) {
      // A command may destroy channels whose events the reactor is about to deliver.
      reactor_.At(Clock::now(), [this, line = input_.substr(0, end)] { Obey(line); });
      input_.erase(0, end + 1);
    }
  }
  void OnWritable() override {}
  void Flush() override {}

  void Obey(const std::string& line) {
    std::string command;
    double number = 0;
    std::istringstream(line) >> command >> number;
    if (command == "start" && number > 0) return Start(number);
    if (command == "deploy") {
      is_deploying_ = number > 0;
      return Deploy(++deployment_, number, Clock::now());
    }
    if (command == "release") return Release();
    if (command == "die" && number >= 2) return Die(static_cast<size_t>(number));
    if (command == "drop-event") return world_.checker.DropRemoval();
    if (command == "mute") return hosts_.front().Mute();
    if (command == "report") return Report();
    if (command == "reset") return Reset();
    status_ = absl::InvalidArgumentError("unknown command: " + line);
    reactor_.Stop();
  }

  static Clock::duration IntervalOf(double rate) {
    return std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(1 / rate));
  }

  void Start(double rate) {
    Clock::time_point due = Clock::now();
    for (Host& host : hosts_) reactor_.At(due += IntervalOf(rate), [&host] { host.Start(); });
  }

  void Deploy(uint64_t deployment, double rate, Clock::time_point due) {
    if (deployment != deployment_ || rate <= 0) return;
    const uint32_t slot = order_[replaced_++ % order_.size()];
    if (Host& host = hosts_[slot / world_.layout.slots_of_host()]; !host.is_dead()) host.Replace(slot, due);
    due += IntervalOf(rate);
    reactor_.At(due, [this, deployment, rate, due] { Deploy(deployment, rate, due); });
  }

  void Release() {
    released_at_ = Clock::now();
    hosts_.front().Publish(++release_);
  }

  void Die(size_t every) {
    for (size_t number = 1; number < hosts_.size(); number += every) hosts_[number].Die();
  }

  void Sample(Clock::time_point due) {
    lag_.Send(due);
    const Checker::Census census = world_.checker.Sample();
    fewest_listed_ = std::min(fewest_listed_, census.listed);
    due = Clock::now() + kSampleInterval;
    reactor_.At(due, [this, due] { Sample(due); });
  }

  void Reset() {
    world_.checker.Sample();
    world_.checker.figures() = {};
    lag_.longest = world_.longest_connect_lag = {};
  }

  void Report() {
    const Checker::Census census = world_.checker.Sample();
    Checker::Figures& figures = world_.checker.figures();
    uint64_t without_release = 0;
    uint64_t unconnected = 0;
    for (size_t number = 0; number < hosts_.size(); ++number) {
      if (hosts_[number].is_dead()) continue;
      without_release += world_.releases[number] < release_ ? 1 : 0;
      unconnected += hosts_[number].is_connected() ? 0 : 1;
    }
    const nlohmann::json report = {
        {"live", census.live},
        {"listed", std::min(std::exchange(fewest_listed_, UINT64_MAX), census.listed)},
        {"unsettled", census.unsettled},
        {"unconnected", unconnected},
        {"missing_seconds", figures.missing_seconds},
        {"late_seconds", figures.late_seconds},
        {"listed_seconds", figures.listed_seconds},
        {"dropped", figures.dropped},
        {"longest_stay_s", figures.longest_stay_s},
        {"changes", figures.change_ms.size()},
        // Sorting during a deployment would delay the changes that it measures.
        {"change_p50_ms", is_deploying_ ? 0 : PercentileOf(figures.change_ms, 0.5)},
        {"change_p99_ms", is_deploying_ ? 0 : PercentileOf(figures.change_ms, 0.99)},
        {"without_release", without_release},
        {"release_s", SecondsOf(world_.last_release_at - released_at_)},
        {"connect_lag_s", SecondsOf(world_.longest_connect_lag)},
        {"generator_lag_s", SecondsOf(lag_.longest)},
    };
    std::cout << report.dump() << std::endl;
  }

  Reactor reactor_;
  World world_;
  std::mt19937_64 random_;
  std::deque<Host> hosts_;
  std::string input_;
  absl::Status status_;

  std::vector<uint32_t> order_;  // in which a deployment takes the slots
  size_t replaced_ = 0;
  uint64_t deployment_ = 0;  // counts the commands `deploy`
  bool is_deploying_ = false;
  uint64_t release_ = 0;
  Clock::time_point released_at_;
  LagProbe lag_{reactor_};
  uint64_t fewest_listed_ = UINT64_MAX;  // since the last report
};

}  // namespace
}  // namespace cairn::load::fleet

namespace cairn::load {

absl::Status RunFleet(const Options& options, Meter& /*meter*/) {
  const fleet::Layout layout{static_cast<uint32_t>(options.keys), static_cast<uint32_t>(options.watchers)};
  if (layout.hosts == 0 || layout.hosts > 60'000 || layout.slots < layout.hosts ||
      layout.slots % layout.hosts != 0)
    return absl::InvalidArgumentError("--watchers must be 1 to 60000, and --keys a multiple of it");
  return fleet::Fleet(options, layout).Run();
}

}  // namespace cairn::load
