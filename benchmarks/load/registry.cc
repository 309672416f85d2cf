// The registry of services: registrations, heartbeats, discoveries in a closed loop, and changes seen by many
// watches.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "benchmarks/load/pool.h"
#include "benchmarks/load/workload.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::load {
namespace {

constexpr std::string_view kRegister = "/cairn.v1.Registry/Register";
constexpr std::string_view kHeartbeat = "/cairn.v1.Registry/Heartbeat";
constexpr std::string_view kDiscover = "/cairn.v1.Registry/Discover";
constexpr std::string_view kWatchService = "/cairn.v1.Registry/Watch";
constexpr auto kRegistryPatience = std::chrono::seconds(120);  // for setting up
constexpr uint64_t kInstancesOfAService = 100;
constexpr uint64_t kRegisterAtOnce = 500;  // while setting up
constexpr uint32_t kTtlSeconds = 3600;

Clock::time_point SecondsFromNow(double seconds) {
  return Clock::now() + std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(seconds));
}

std::string ServiceOf(uint64_t instance) { return absl::StrCat("service-", instance / kInstancesOfAService); }
std::string IdOf(uint64_t instance) { return absl::StrCat("instance-", instance); }

void Describe(uint64_t number, v1::Instance* instance) {
  instance->set_service(ServiceOf(number));
  instance->set_id(IdOf(number));
  instance->set_address("10.11.12.13");
  v1::Port* port = instance->add_ports();
  port->set_name("http");
  port->set_number(8080);
  port->set_protocol("http");
  instance->set_zone("zone-a");
  instance->set_version("1.2.3");
  instance->add_tags("blue");
  (*instance->mutable_metadata())["team"] = "payments";
  instance->set_ttl_s(kTtlSeconds);
}

// `keys` instances, a hundred to a service.
class Instances {
 public:
  Instances(Reactor& reactor, Pool& pool, uint64_t count) : reactor_(reactor), pool_(pool), count_(count) {}

  absl::Status RegisterAll() {
    Go();
    if (!reactor_.Run(Clock::now() + kRegistryPatience))
      return absl::DeadlineExceededError("registering takes too long");
    return failed_ ? absl::UnavailableError("instances were not registered") : absl::OkStatus();
  }

 private:
  void Go() {
    v1::RegisterRequest request;
    for (; next_ < count_ && request.instances_size() < static_cast<int>(kRegisterAtOnce); ++next_) {
      Describe(next_, request.add_instances());
    }
    if (request.instances().empty()) return reactor_.Stop();
    pool_[0].Call(kRegister, request.SerializeAsString(), [this](int code, std::string_view reply) {
      v1::RegisterResponse response;
      failed_ = failed_ || code != kOk ||
                !response.ParseFromArray(reply.data(), static_cast<int>(reply.size())) ||
                std::any_of(response.results().begin(), response.results().end(),
                            [](const auto& result) { return result.code() != kOk; });
      if (failed_) return reactor_.Stop();
      Go();
    });
  }

  Reactor& reactor_;
  Pool& pool_;
  const uint64_t count_;
  uint64_t next_ = 0;
  bool failed_ = false;
};

// One call after the other in each of `outstanding` places, `batch` items in each.
class RegistryCalls {
 public:
  RegistryCalls(const Options& options, Meter& meter)
      : options_(options), meter_(meter), began_(static_cast<size_t>(options.outstanding)) {}

  absl::Status Run() {
    if (absl::Status status = pool_.Connect(options_, options_.connections); !status.ok()) return status;
    if (options_.workload != "registry-register") {
      Instances instances(reactor_, pool_, options_.keys);
      if (absl::Status status = instances.RegisterAll(); !status.ok()) return status;
    }
    for (size_t place = 0; place < began_.size(); ++place) Begin(place);
    reactor_.Run(SecondsFromNow(options_.warmup_s));
    meter_.Open();
    reactor_.Run(SecondsFromNow(options_.seconds));
    meter_.Close();
    return absl::OkStatus();
  }

 private:
  uint64_t NextInstance() { return next_++ % options_.keys; }

  std::string_view Message(std::string* message) {
    if (options_.workload == "registry-register") {
      v1::RegisterRequest request;
      for (int i = 0; i < options_.batch; ++i) Describe(NextInstance(), request.add_instances());
      request.SerializeToString(message);
      return kRegister;
    }
    if (options_.workload == "registry-heartbeat") {
      v1::HeartbeatRequest request;
      for (int i = 0; i < options_.batch; ++i) {
        v1::InstanceId* instance = request.add_heartbeats()->mutable_instance();
        const uint64_t number = NextInstance();
        instance->set_service(ServiceOf(number));
        instance->set_id(IdOf(number));
      }
      request.SerializeToString(message);
      return kHeartbeat;
    }
    v1::DiscoverRequest request;
    request.set_service(ServiceOf(NextInstance()));
    request.mutable_read()->set_stale(options_.workload == "registry-discover-stale");
    request.SerializeToString(message);
    return kDiscover;
  }

  bool Check(std::string_view reply) const {
    const auto size = static_cast<int>(reply.size());
    if (options_.workload == "registry-register") {
      v1::RegisterResponse response;
      return response.ParseFromArray(reply.data(), size) && response.results_size() == options_.batch &&
             response.results(0).code() == kOk;
    }
    if (options_.workload == "registry-heartbeat") {
      v1::HeartbeatResponse response;
      return response.ParseFromArray(reply.data(), size) && response.not_found().empty();
    }
    return reply.size() > kInstancesOfAService * 64;  // parsing them all would measure the client
  }

  void Begin(size_t place) {
    began_[place] = Clock::now();
    const std::string_view path = Message(&message_);
    pool_[place].Call(path, message_, [this, place](int code, std::string_view reply) {
      meter_.Time(Clock::now() - began_[place]);
      const bool discovers = options_.workload.starts_with("registry-discover");
      meter_.Count(discovers ? 1 : static_cast<uint64_t>(options_.batch));
      if (code != kOk || !Check(reply)) {
        meter_.CountError();
        if (code == kUnavailable) return reactor_.Stop();
      }
      Begin(place);
    });
  }

  const Options& options_;
  Meter& meter_;
  Reactor reactor_;
  Pool pool_{reactor_};
  std::vector<Clock::time_point> began_;
  uint64_t next_ = 0;
  std::string message_;
};

// `watchers` watches of one service, each a stream, over `connections`; an instance is deregistered, comes
// back, fails its check and passes it, one after the other, `operations` changes in all. An operation is a
// change received by one watch; its time runs from the call that made it.
class RegistryWatch {
 public:
  RegistryWatch(const Options& options, Meter& meter)
      : options_(options), meter_(meter), left_to_go_(std::max<uint64_t>(1, options.operations)) {}

  absl::Status Run() {
    if (absl::Status status = pool_.Connect(options_, options_.connections); !status.ok()) return status;
    if (absl::Status status = caller_.Connect(options_, 1); !status.ok()) return status;
    Instances instances(reactor_, caller_, options_.keys);
    if (absl::Status status = instances.RegisterAll(); !status.ok()) return status;
    v1::WatchRequest watch;
    watch.set_service(ServiceOf(0));
    const std::string request = watch.SerializeAsString();
    for (int i = 0; i < options_.watchers; ++i) {
      Channel& channel = pool_[static_cast<size_t>(i)];
      const Channel::StreamId stream = channel.OpenStream(
          kWatchService, [this](std::string_view message) { Received(message); },
          [this](int) {
            meter_.CountError();
            reactor_.Stop();
          });
      channel.Send(stream, request);
    }
    if (!reactor_.Run(Clock::now() + kRegistryPatience))
      return absl::DeadlineExceededError("not all watches were made");
    meter_.Open();
    Change();
    const bool done = reactor_.Run(Clock::now() + kRegistryPatience);
    meter_.Close();
    std::sort(last_receipts_.begin(), last_receipts_.end());
    if (!last_receipts_.empty()) {
      meter_.Set("last_receipt_p50_ms", last_receipts_[last_receipts_.size() / 2]);
      meter_.Set("last_receipt_p99_ms", last_receipts_[last_receipts_.size() * 99 / 100]);
      meter_.Set("last_receipt_max_ms", last_receipts_.back());
    }
    return done ? absl::OkStatus() : absl::DeadlineExceededError("not all changes were received");
  }

 private:
  void Received(std::string_view message) {
    if (!measuring_) {
      // The full state of a hundred instances is one response.
      if (++received_ == static_cast<uint64_t>(options_.watchers)) {
        received_ = 0;
        measuring_ = true;
        reactor_.Stop();
      }
      return;
    }
    if (message.size() < 32) return;  // progress
    const Clock::duration took = Clock::now() - called_at_;
    meter_.Time(took);
    meter_.Count(1);
    if (++received_ < static_cast<uint64_t>(options_.watchers)) return;
    received_ = 0;
    last_receipts_.push_back(std::chrono::duration<double, std::milli>(took).count());
    if (--left_to_go_ == 0) return reactor_.Stop();
    // The members come to rest first: what is measured is one change, not a backlog.
    reactor_.At(Clock::now() + std::chrono::milliseconds(50), [this] { Change(); });
  }

  void Change() {
    called_at_ = Clock::now();
    switch (step_++ % 4) {
      case 0:
        return Deregister();
      case 1:
        return Register();
      case 2:
        return Report(v1::INSTANCE_STATE_CRITICAL);
      default:
        return Report(v1::INSTANCE_STATE_PASSING);
    }
  }

  void Deregister() {
    v1::DeregisterRequest request;
    request.add_instances()->set_service(ServiceOf(0));
    request.mutable_instances(0)->set_id(IdOf(0));
    Call("/cairn.v1.Registry/Deregister", request.SerializeAsString());
  }

  void Register() {
    v1::RegisterRequest request;
    Describe(0, request.add_instances());
    Call(kRegister, request.SerializeAsString());
  }

  void Report(v1::InstanceState state) {
    v1::HeartbeatRequest request;
    v1::Heartbeat* heartbeat = request.add_heartbeats();
    heartbeat->mutable_instance()->set_service(ServiceOf(0));
    heartbeat->mutable_instance()->set_id(IdOf(0));
    heartbeat->set_state(state);
    Call(kHeartbeat, request.SerializeAsString());
  }

  void Call(std::string_view path, const std::string& request) {
    caller_[0].Call(path, request, [this](int code, std::string_view) {
      if (code != kOk) meter_.CountError();
    });
  }

  const Options& options_;
  Meter& meter_;
  Reactor reactor_;
  Pool pool_{reactor_};
  Pool caller_{reactor_};
  Clock::time_point called_at_;
  bool measuring_ = false;
  int step_ = 0;
  uint64_t received_ = 0;
  uint64_t left_to_go_;
  std::vector<double> last_receipts_;
};

}  // namespace

absl::Status RunRegistryCalls(const Options& options, Meter& meter) {
  return RegistryCalls(options, meter).Run();
}

absl::Status RunRegistryWatch(const Options& options, Meter& meter) {
  return RegistryWatch(options, meter).Run();
}

}  // namespace cairn::load
