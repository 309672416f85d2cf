// xDS: many ADS streams subscribe to one service as gRPC clients do, and one instance changes its address.
#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "benchmarks/load/pool.h"
#include "benchmarks/load/workload.h"
#include "google/protobuf/unknown_field_set.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::load {
namespace {

using google::protobuf::UnknownField;
using google::protobuf::UnknownFieldSet;

constexpr std::string_view kAdsPath =
    "/envoy.service.discovery.v3.AggregatedDiscoveryService/StreamAggregatedResources";
constexpr auto kXdsPatience = std::chrono::seconds(60);
constexpr size_t kStreamsAtOnce = 250;  // while subscribing

struct Subscription {
  std::string_view type_url;
  std::string_view name;
};

// A gRPC client subscribes in this order, each time after the previous response.
constexpr std::array<Subscription, 3> kSubscriptions = {{
    {"type.googleapis.com/envoy.config.listener.v3.Listener", "web"},
    {"type.googleapis.com/envoy.config.cluster.v3.Cluster", "default/web"},
    {"type.googleapis.com/envoy.config.endpoint.v3.ClusterLoadAssignment", "default/web"},
}};

// Envoy's field numbers. DiscoveryRequest and DiscoveryResponse share them for the version, type and nonce.
constexpr int kVersionField = 1;
constexpr int kNodeField = 2;
constexpr int kNamesField = 3;
constexpr int kTypeField = 4;
constexpr int kNonceField = 5;

std::string EncodeFields(const std::vector<std::pair<int, std::string_view>>& fields) {
  UnknownFieldSet set;
  for (const auto& [number, value] : fields) set.AddLengthDelimited(number)->assign(value);
  std::string message;
  set.SerializeToString(&message);
  return message;
}

std::string_view FindField(const UnknownFieldSet& message, int number) {
  for (int i = 0; i < message.field_count(); ++i) {
    const UnknownField& field = message.field(i);
    if (field.number() == number && field.type() == UnknownField::TYPE_LENGTH_DELIMITED)
      return field.length_delimited();
  }
  return {};
}

std::string EncodeNode(size_t client) {
  constexpr int kId = 1;
  constexpr int kLocality = 4;
  constexpr int kZone = 2;
  constexpr int kAgentName = 6;
  constexpr int kAgentVersion = 7;
  return EncodeFields({{kId, absl::StrCat("checkout-7d9c5b6f48-", client)},
                       {kLocality, EncodeFields({{kZone, "north"}})},
                       {kAgentName, "gRPC Go"},
                       {kAgentVersion, "1.85.0"}});
}

class XdsChanges {
 public:
  XdsChanges(const Options& options, Meter& meter)
      : options_(options), meter_(meter), clients_(static_cast<size_t>(options.streams)) {}

  absl::Status Run() {
    if (absl::Status status = caller_.Connect(options_, 1); !status.ok()) return status;
    if (absl::Status status = RegisterInstances(options_.keys); !status.ok()) return status;
    const double memory_before = AnonymousBytes(options_.pids);
    if (absl::Status status = SubscribeAll(); !status.ok()) return status;
    WaitUntilServerRests();

    meter_.Open();
    const uint64_t changes = std::max<uint64_t>(1, options_.operations);
    for (change_ = 1; change_ <= changes; ++change_) {
      std::cerr << "." << std::flush;
      missing_ = clients_.size();
      if (absl::Status status = RegisterInstances(1); !status.ok()) return status;
      WaitUntilServerRests();
    }
    meter_.Close();
    meter_.Set("bytes_per_stream",
               (AnonymousBytes(options_.pids) - memory_before) / static_cast<double>(clients_.size()));
    return failure_;
  }

 private:
  struct Client {
    Channel::StreamId stream = 0;
    size_t subscriptions = 1;
    uint64_t next_change = 0;
  };

  // The first instance gets a new address. No such address is a part of another.
  absl::Status RegisterInstances(uint64_t count) {
    address_ = absl::StrCat("10.1.", change_ / 100, ".", 100 + change_ % 100);
    v1::RegisterRequest request;
    for (uint64_t i = 0; i < count; ++i) {
      v1::Instance* instance = request.add_instances();
      instance->set_service("web");
      instance->set_id(absl::StrCat("web-", i));
      instance->set_address(i == 0 ? address_ : absl::StrCat("10.0.", i / 256, ".", i % 256));
      instance->add_ports()->set_number(8080);
      instance->set_zone("north");
    }
    ++missing_;
    changed_at_ = Clock::now();
    caller_[0].Call("/cairn.v1.Registry/Register", request.SerializeAsString(),
                    [this](int code, std::string_view) {
                      if (code != kOk) return Fail(absl::StrCat("Register ended with code ", code));
                      CountArrival();
                    });
    return WaitForArrivals();
  }

  absl::Status SubscribeAll() {
    for (size_t i = 0; i < clients_.size(); ++i) {
      if (pool_.size() < static_cast<size_t>(options_.connections)) {
        if (absl::Status status = pool_.Connect(options_, 1); !status.ok()) return status;
      }
      OpenStream(i);
      if (++missing_ < kStreamsAtOnce && i + 1 < clients_.size()) continue;
      if (absl::Status status = WaitForArrivals(); !status.ok()) return status;
    }
    return absl::OkStatus();
  }

  void OpenStream(size_t i) {
    clients_[i].stream = pool_[i].OpenStream(
        kAdsPath, [this, i](std::string_view message) { OnResponse(i, message); },
        [this](int code) { Fail(absl::StrCat("a stream ended with code ", code)); });
    pool_[i].Send(clients_[i].stream, EncodeFields({{kNodeField, EncodeNode(i)},
                                                    {kNamesField, kSubscriptions[0].name},
                                                    {kTypeField, kSubscriptions[0].type_url}}));
  }

  void OnResponse(size_t i, std::string_view message) {
    Client& client = clients_[i];
    const Subscription& last = kSubscriptions[client.subscriptions - 1];
    UnknownFieldSet response;
    if (!response.ParseFromArray(message.data(), static_cast<int>(message.size())) ||
        FindField(response, kTypeField) != last.type_url) {
      return Fail(absl::StrCat("a response is not of the type ", std::string(last.type_url)));
    }
    pool_[i].Send(client.stream, EncodeFields({{kVersionField, FindField(response, kVersionField)},
                                               {kNamesField, last.name},
                                               {kTypeField, last.type_url},
                                               {kNonceField, FindField(response, kNonceField)}}));
    if (client.subscriptions < kSubscriptions.size()) {
      const Subscription& next = kSubscriptions[client.subscriptions++];
      pool_[i].Send(client.stream, EncodeFields({{kNamesField, next.name}, {kTypeField, next.type_url}}));
      return;
    }
    if (client.next_change != change_ || message.find(address_) == std::string_view::npos) return;
    ++client.next_change;
    meter_.Time(Clock::now() - changed_at_);
    meter_.Count(1);
    CountArrival();
  }

  void CountArrival() {
    if (--missing_ == 0) reactor_.Stop();
  }

  void Fail(const std::string& reason) {
    failure_.Update(absl::UnavailableError(reason));
    reactor_.Stop();
  }

  absl::Status WaitForArrivals() {
    if (failure_.ok() && !reactor_.Run(Clock::now() + kXdsPatience))
      return absl::DeadlineExceededError(absl::StrCat(missing_, " responses are missing"));
    return failure_;
  }

  // The next change must not queue behind the ACKs of this one.
  void WaitUntilServerRests() {
    constexpr auto kLook = std::chrono::milliseconds(100);
    constexpr double kRestingCpuSeconds = 0.015;  // The kernel counts in steps of 10 ms.
    const Clock::time_point deadline = Clock::now() + kXdsPatience;
    while (Clock::now() < deadline) {
      const double before = CpuSeconds(options_.pids);
      reactor_.Run(Clock::now() + kLook);
      if (CpuSeconds(options_.pids) - before < kRestingCpuSeconds) return;
    }
  }

  const Options& options_;
  Meter& meter_;
  Reactor reactor_;
  Pool pool_{reactor_};
  Pool caller_{reactor_};
  std::vector<Client> clients_;
  uint64_t change_ = 0;  // 0 while the clients subscribe
  std::string address_;  // of the first instance
  Clock::time_point changed_at_;
  size_t missing_ = 0;  // streams that lack `address_`, plus one for an unanswered Register
  absl::Status failure_;
};

}  // namespace

absl::Status RunXdsChange(const Options& options, Meter& meter) { return XdsChanges(options, meter).Run(); }

}  // namespace cairn::load
