// A host of cairn sends all its heartbeats in one call, as the agent does.
#include <utility>

#include "absl/strings/str_cat.h"
#include "benchmarks/load/fleet/dialect.h"
#include "benchmarks/load/fleet/fields.h"
#include "proto/cairn/v1/config.pb.h"
#include "proto/cairn/v1/registry.pb.h"

namespace cairn::load::fleet {
namespace {

constexpr const char* kConfigNamespace = "fleet/prod/all";

class CairnHost final : public Dialect {
 public:
  CairnHost(World& world, uint32_t host) : world_(world), host_(host) {}

  void Attach(Channel& channel, const std::function<void()>& on_broken) override {
    channel_ = &channel;
    parts_.clear();
    const auto on_end = [on_broken](int) { on_broken(); };
    v1::WatchRequest service;
    service.set_service(ServiceName(world_.layout.ServiceWatchedBy(host_)));
    service.mutable_selector()->set_only_healthy(true);
    service.set_after_revision(revision_);
    channel.Send(
        channel.OpenStream(
            "/cairn.v1.Registry/Watch", [this](std::string_view reply) { OnInstances(reply); }, on_end),
        service.SerializeAsString(), /*is_last=*/true);
    v1::WatchConfigRequest config;
    config.set_namespace_(kConfigNamespace);
    config.mutable_client()->set_id(absl::StrCat("host-", host_));
    channel.Send(
        channel.OpenStream(
            "/cairn.v1.Config/WatchConfig", [this](std::string_view reply) { OnConfig(reply); }, on_end),
        config.SerializeAsString(), /*is_last=*/true);
  }

  void Register(Instances instances, std::function<void(InstanceId)> on_each, Done done) override {
    v1::RegisterRequest request;
    for (const InstanceId id : instances) {
      v1::Instance& instance = *request.add_instances();
      Name(id, &instance);
      instance.set_address(absl::StrCat("10.1.", host_ / 256, ".", host_ % 256));
      v1::Port& port = *instance.add_ports();
      port.set_name("http");
      port.set_number(8080);
      instance.set_zone("zone-a");
      instance.set_version("1.2.3");
      instance.add_tags("blue");
      (*instance.mutable_metadata())["team"] = "payments";
      instance.set_ttl_s(world_.ttl_s);
      if (!world_.page_ports.empty()) ReplaceTtlByCheck(id, &instance);
    }
    Call<v1::RegisterResponse>("/cairn.v1.Registry/Register", request, std::move(done),
                               [instances, on_each](const auto& response, Instances*) {
                                 size_t registered = 0;
                                 for (int i = 0; i < response.results_size(); ++i) {
                                   if (response.results(i).code() != kOk) continue;
                                   on_each(instances.at(static_cast<size_t>(i)));
                                   ++registered;
                                 }
                                 return registered == instances.size();
                               });
  }

  void Deregister(InstanceId instance, Done done) override {
    v1::DeregisterRequest request;
    Name(instance, request.add_instances());
    Call<v1::DeregisterResponse>("/cairn.v1.Registry/Deregister", request, std::move(done),
                                 [](const auto&, Instances*) { return true; });
  }

  void Heartbeat(const Instances& instances, Done done) override {
    v1::HeartbeatRequest request;
    for (const InstanceId id : instances) Name(id, request.add_heartbeats()->mutable_instance());
    Call<v1::HeartbeatResponse>("/cairn.v1.Registry/Heartbeat", request, std::move(done),
                                [instances](const auto& response, Instances* unknown) {
                                  for (const uint32_t position : response.not_found())
                                    unknown->push_back(instances.at(position));
                                  return true;
                                });
  }

  void Publish(uint64_t release, Done done) override {
    v1::PublishRequest request;
    request.set_namespace_(kConfigNamespace);
    v1::ConfigItem& item = *request.mutable_edit()->add_set();
    item.set_key("release");
    item.set_value(absl::StrCat(release));
    Call<v1::PublishResponse>("/cairn.v1.Config/Publish", request, std::move(done),
                              [](const auto&, Instances*) { return true; });
  }

 private:
  // Three failures and the last one's timeout take as long as the TTL. 35 s give the default times.
  void ReplaceTtlByCheck(InstanceId id, v1::Instance* instance) const {
    const size_t zone = host_ % world_.page_ports.size();
    instance->clear_ttl_s();
    instance->set_zone(absl::StrCat("zone-", zone));
    instance->set_address(
        absl::StrCat("127.", 2 + id.slot / 62'500, ".", id.slot / 250 % 250, ".", 1 + id.slot % 250));
    instance->mutable_ports(0)->set_number(world_.page_ports[zone]);
    v1::Check& check = *instance->add_checks();
    check.set_id("http");
    check.mutable_http()->set_path("/");
    check.set_interval_ms(world_.ttl_s * 2000 / 7);
    check.set_timeout_ms(world_.ttl_s * 1000 / 7);
  }

  template <typename Message>
  void Name(InstanceId id, Message* message) const {
    message->set_service(ServiceName(world_.layout.ServiceOfSlot(id.slot)));
    message->set_id(id.Text());
  }

  template <typename Response, typename Check>
  void Call(std::string_view path, const google::protobuf::MessageLite& request, Done done, Check check) {
    channel_->Call(path, request.SerializeAsString(),
                   [done = std::move(done), check = std::move(check)](int code, std::string_view reply) {
                     Response response;
                     Instances unknown;
                     const bool is_ok =
                         code == kOk &&
                         response.ParseFromArray(reply.data(), static_cast<int>(reply.size())) &&
                         check(response, &unknown);
                     done(is_ok, unknown);
                   });
  }

  void OnInstances(std::string_view reply) {
    using Response = v1::WatchResponse;
    const Clock::time_point now = Clock::now();
    const bool is_full_state = Fields::IntegerOf(reply, Response::kFullStateFieldNumber) != 0;
    int64_t revision = 0;
    bool is_complete = !is_full_state;
    for (Fields field(reply); field.Next();) {
      if (field.number == Response::kHeaderFieldNumber)
        revision = Fields::IntegerOf(field.bytes, v1::RegistryHeader::kRevisionFieldNumber);
      if (field.number == Response::kFullStateEndFieldNumber) is_complete = true;
      if (field.number != Response::kChangesFieldNumber) continue;
      const std::string_view instance =
          Fields::BytesOf(field.bytes, v1::InstanceChange::kInstanceFieldNumber);
      const std::optional<InstanceId> id =
          InstanceId::Parse(Fields::BytesOf(instance, v1::Instance::kIdFieldNumber));
      if (!id.has_value()) continue;  // Other clients may register instances too.
      if (is_full_state) {
        parts_.push_back(*id);
      } else {
        const bool is_removed = Fields::IntegerOf(field.bytes, v1::InstanceChange::kRemovedFieldNumber) != 0;
        world_.checker.OnChange(host_, *id, !is_removed, now);
      }
    }
    if (!is_complete) return;
    if (is_full_state) world_.checker.OnList(host_, std::exchange(parts_, {}));
    revision_ = revision;
  }

  void OnConfig(std::string_view reply) {
    const int64_t release = Fields::IntegerOf(reply, v1::WatchConfigResponse::kReleaseFieldNumber);
    world_.OnRelease(host_, static_cast<uint64_t>(release));
  }

  World& world_;
  const uint32_t host_;
  Channel* channel_ = nullptr;
  int64_t revision_ = 0;
  Instances parts_;  // of a full state
};

}  // namespace

std::unique_ptr<Dialect> CairnDialect(World& world, uint32_t host) {
  return std::make_unique<CairnHost>(world, host);
}

}  // namespace cairn::load::fleet
