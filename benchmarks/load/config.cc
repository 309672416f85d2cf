// Dynamic configuration: effective configurations read and releases published in a closed loop, and releases
// seen by many watches.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "benchmarks/load/closed_loop.h"
#include "benchmarks/load/pool.h"
#include "benchmarks/load/workload.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::load {
namespace {

constexpr std::string_view kGet = "/cairn.v1.Config/GetConfig";
constexpr std::string_view kPublish = "/cairn.v1.Config/Publish";
constexpr std::string_view kWatchConfig = "/cairn.v1.Config/WatchConfig";
constexpr auto kConfigPatience = std::chrono::seconds(120);
constexpr int kItems = 50;
constexpr int kInherited = 20;  // of the fifty, from a parent

std::string NamespaceOf(uint64_t number) { return absl::StrCat("load/test/application-", number); }
const std::string kParent = "load/test/parent";

// Items of the size that configurations have: a name, a host, a number.
void AddItems(int from, int to, uint64_t round, v1::ConfigEdit* edit) {
  for (int i = from; i < to; ++i) {
    v1::ConfigItem* item = edit->add_set();
    item->set_key(absl::StrCat("database.pool.setting-", i));
    item->set_value(absl::StrCat("postgres://db-", i, ".internal:5432/shop?attempt=", round));
  }
}

// One call, and what it came to.
absl::Status CallConfigOnce(const Options& options, std::string_view path, const std::string& request) {
  Reactor reactor;
  Pool pool(reactor);
  if (absl::Status status = pool.Connect(options, 1); !status.ok()) return status;
  int answer = -1;
  pool[0].Call(path, request, [&](int code, std::string_view) {
    answer = code;
    reactor.Stop();
  });
  reactor.Run(Clock::now() + kConfigPatience);
  return answer == kOk
             ? absl::OkStatus()
             : absl::UnavailableError(absl::StrCat(std::string(path), " was answered with code ", answer));
}

absl::Status PublishOnce(const Options& options, const v1::PublishRequest& request) {
  return CallConfigOnce(options, kPublish, request.SerializeAsString());
}

// The effective configuration of one namespace: fifty items, of which a parent has some.
class GetConfig final : public Operation {
 public:
  std::string_view path() const override { return kGet; }
  bool Next(size_t, std::string* message) override {
    v1::GetConfigRequest request;
    request.set_namespace_(NamespaceOf(0));
    request.mutable_client()->set_id("load");
    return request.SerializeToString(message);
  }
  bool Check(size_t, std::string_view reply) override { return reply.size() > kItems * 64; }
};

// Each release changes all its items. Without `namespaces`, each place publishes to a namespace of its own.
class Publish final : public Operation {
 public:
  Publish(int items, uint64_t namespaces) : items_(items), namespaces_(namespaces) {}

  std::string_view path() const override { return kPublish; }
  bool Next(size_t place, std::string* message) override {
    v1::PublishRequest request;
    request.set_namespace_(NamespaceOf(namespaces_ == 0 ? place : round_ % namespaces_));
    request.set_author("load");
    AddItems(0, items_, ++round_, request.mutable_edit());
    return request.SerializeToString(message);
  }
  bool Check(size_t, std::string_view reply) override {
    v1::PublishResponse response;
    return response.ParseFromArray(reply.data(), static_cast<int>(reply.size())) &&
           response.release().number() > 0;
  }

 private:
  const int items_;
  const uint64_t namespaces_;
  uint64_t round_ = 0;
};

// `watchers` clients, each a stream, over `connections`, watch one namespace; `operations` releases with one
// changed item each, one after the other.
class ConfigWatch {
 public:
  ConfigWatch(const Options& options, Meter& meter)
      : options_(options), meter_(meter), left_to_go_(std::max<uint64_t>(1, options.operations)) {}

  absl::Status Run() {
    v1::PublishRequest first;
    first.set_namespace_(NamespaceOf(0));
    AddItems(0, kItems, 0, first.mutable_edit());
    if (absl::Status status = PublishOnce(options_, first); !status.ok()) return status;
    if (absl::Status status = pool_.Connect(options_, options_.connections); !status.ok()) return status;
    if (absl::Status status = caller_.Connect(options_, 1); !status.ok()) return status;
    v1::WatchConfigRequest watch;
    watch.set_namespace_(NamespaceOf(0));
    for (int i = 0; i < options_.watchers; ++i) {
      watch.mutable_client()->set_id(absl::StrCat("client-", i));
      Channel& channel = pool_[static_cast<size_t>(i)];
      const Channel::StreamId stream = channel.OpenStream(
          kWatchConfig, [this](std::string_view message) { Received(message); },
          [this](int) {
            meter_.CountError();
            reactor_.Stop();
          });
      channel.Send(stream, watch.SerializeAsString());
    }
    if (!reactor_.Run(Clock::now() + kConfigPatience))
      return absl::DeadlineExceededError("not all watches were made");
    meter_.Open();
    PublishNext();
    const bool done = reactor_.Run(Clock::now() + kConfigPatience);
    meter_.Close();
    std::sort(last_receipts_.begin(), last_receipts_.end());
    if (!last_receipts_.empty()) {
      meter_.Set("last_receipt_p50_ms", last_receipts_[last_receipts_.size() / 2]);
      meter_.Set("last_receipt_p99_ms", last_receipts_[last_receipts_.size() * 99 / 100]);
      meter_.Set("last_receipt_max_ms", last_receipts_.back());
    }
    return done ? absl::OkStatus() : absl::DeadlineExceededError("not all releases were received");
  }

 private:
  void Received(std::string_view message) {
    v1::WatchConfigResponse response;
    if (!response.ParseFromArray(message.data(), static_cast<int>(message.size())))
      return meter_.CountError();
    if (!response.complete() || response.version().empty()) return;  // part of one, or progress
    if (measuring_ && response.items().empty()) return;
    if (measuring_) {
      meter_.Time(Clock::now() - called_at_);
      meter_.Count(1);
    }
    if (++received_ < static_cast<uint64_t>(options_.watchers)) return;
    received_ = 0;
    if (!measuring_) {
      measuring_ = true;
      return reactor_.Stop();
    }
    last_receipts_.push_back(std::chrono::duration<double, std::milli>(Clock::now() - called_at_).count());
    if (--left_to_go_ == 0) return reactor_.Stop();
    // The members come to rest first: what is measured is one release, not a backlog.
    reactor_.At(Clock::now() + std::chrono::milliseconds(50), [this] { PublishNext(); });
  }

  void PublishNext() {
    v1::PublishRequest request;
    request.set_namespace_(NamespaceOf(0));
    AddItems(0, 1, ++round_, request.mutable_edit());
    called_at_ = Clock::now();
    caller_[0].Call(kPublish, request.SerializeAsString(), [this](int code, std::string_view) {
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
  uint64_t round_ = 0;
  uint64_t received_ = 0;
  uint64_t left_to_go_;
  std::vector<double> last_receipts_;
};

}  // namespace

absl::Status RunConfigGet(const Options& options, Meter& meter) {
  v1::PublishRequest request;
  request.set_namespace_(kParent);
  AddItems(0, kInherited, 0, request.mutable_edit());
  if (absl::Status status = PublishOnce(options, request); !status.ok()) return status;
  request.Clear();
  request.set_namespace_(NamespaceOf(0));
  AddItems(kInherited, kItems, 0, request.mutable_edit());
  request.mutable_edit()->mutable_parents()->add_parents()->set_namespace_(kParent);
  if (absl::Status status = PublishOnce(options, request); !status.ok()) return status;
  GetConfig get;
  return RunClosedLoop(options, meter, get, options.operations > 0);
}

absl::Status RunConfigPublish(const Options& options, Meter& meter) {
  Publish publish(kItems, 0);
  return RunClosedLoop(options, meter, publish, options.operations > 0);
}

absl::Status RunConfigEdit(const Options& options, Meter& meter) {
  Publish publish(1, options.keys);
  return RunClosedLoop(options, meter, publish, options.operations > 0);
}

absl::Status RunConfigWatch(const Options& options, Meter& meter) {
  return ConfigWatch(options, meter).Run();
}

}  // namespace cairn::load
