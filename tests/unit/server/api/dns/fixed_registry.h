// A registry that holds what a test gives it and answers Visit and ChangedAt: all that DNS asks for.
#ifndef CAIRN_TESTS_UNIT_SERVER_API_DNS_FIXED_REGISTRY_H_
#define CAIRN_TESTS_UNIT_SERVER_API_DNS_FIXED_REGISTRY_H_

#include <map>
#include <string>
#include <tuple>
#include <utility>

#include "server/api/dns/registry_source.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

class FixedRegistry final : public Registry {
 public:
  // Adds or replaces.
  void Set(cairn::v1::Instance instance) {
    if (instance.namespace_().empty()) instance.set_namespace_("default");
    if (instance.state() == cairn::v1::INSTANCE_STATE_UNSPECIFIED) {
      instance.set_state(cairn::v1::INSTANCE_STATE_PASSING);
    }
    changed_[{instance.namespace_(), instance.service()}] = ++revision_;
    instances_[{instance.namespace_(), instance.service(), instance.id()}] = std::move(instance);
  }

  mutable int visits = 0;
  bool whole = true;
  uint64_t rebuilt = 0;

  bool ready() const override { return whole; }
  uint64_t rebuilds() const override { return rebuilt; }
  size_t degraded_services() const override { return 0; }
  std::optional<std::vector<std::string>> ServicesChangedAfter(std::string_view,
                                                               storage::Revision) const override {
    return std::nullopt;
  }
  void Visit(const RegistryScope& scope,
             const std::function<bool(const cairn::v1::Instance& instance)>& visit) const override {
    if (scope.name_space != kConsulNodes) ++visits;
    for (const auto& [key, instance] : instances_) {
      if (!scope.name_space.empty() && std::get<0>(key) != scope.name_space) continue;
      if (!scope.service.empty() && std::get<1>(key) != scope.service) continue;
      if (!visit(instance)) return;
    }
  }
  std::shared_ptr<const CatalogInstance> FindInstance(std::string_view, std::string_view,
                                                      std::string_view) const override {
    return nullptr;
  }
  void VisitNode(const std::string& name_space, const std::string& node,
                 const std::function<bool(const cairn::v1::Instance& instance)>& visit) const override {
    Visit({name_space, ""}, [&](const cairn::v1::Instance& instance) {
      return NodeNameOf(instance) != node || visit(instance);
    });
  }
  std::vector<std::string> Spellings(std::string_view, std::string_view) const override { return {}; }
  storage::Revision ChangedAt(const RegistryScope& scope) const override {
    if (scope.service.empty()) return storage::Revision(revision_);
    const auto at = changed_.find({scope.name_space, scope.service});
    return storage::Revision(at == changed_.end() ? 1 : at->second);
  }

  void Register(const Caller&, cairn::v1::RegisterRequest, Done<cairn::v1::RegisterResponse> done) override {
    No(&done);
  }
  void Heartbeat(const Caller&, cairn::v1::HeartbeatRequest,
                 Done<cairn::v1::HeartbeatResponse> done) override {
    No(&done);
  }
  void Deregister(const Caller&, cairn::v1::DeregisterRequest,
                  Done<cairn::v1::DeregisterResponse> done) override {
    No(&done);
  }
  void Drain(const Caller&, cairn::v1::DrainRequest, Done<cairn::v1::DrainResponse> done) override {
    No(&done);
  }
  void SetStatus(const Caller&, cairn::v1::SetStatusRequest,
                 Done<cairn::v1::SetStatusResponse> done) override {
    No(&done);
  }
  void Edit(const Caller&, cairn::v1::EditRequest, Done<cairn::v1::EditResponse> done) override { No(&done); }
  void Discover(const Caller&, cairn::v1::DiscoverRequest, Done<cairn::v1::DiscoverResponse> done) override {
    No(&done);
  }
  void DiscoverEncoded(const Caller&, cairn::v1::DiscoverRequest, Done<std::string> done) override {
    No(&done);
  }
  void Pick(const Caller&, cairn::v1::PickRequest, Done<cairn::v1::PickResponse> done) override { No(&done); }
  void ListServices(const Caller&, cairn::v1::ListServicesRequest,
                    Done<cairn::v1::ListServicesResponse> done) override {
    No(&done);
  }
  void ListInstances(const Caller&, cairn::v1::ListInstancesRequest,
                     Done<cairn::v1::ListInstancesResponse> done) override {
    No(&done);
  }
  void Subscribers(const Caller&, cairn::v1::SubscribersRequest,
                   Done<cairn::v1::SubscribersResponse> done) override {
    No(&done);
  }
  void Change(const Caller&, Planner, Checked done) override {
    done(absl::UnimplementedError("not in this test"));
  }
  void AuthorizeWrite(const Caller&, const std::string&, const std::string&, Checked done) override {
    done(absl::OkStatus());
  }
  void AuthorizeWatch(const Caller&, const cairn::v1::WatchRequest&, Checked done) override {
    done(absl::OkStatus());
  }
  absl::StatusOr<std::unique_ptr<TableWatch>> Watch(const Caller&, cairn::v1::WatchRequest, std::string,
                                                    TableWatchSink*) override {
    return absl::UnimplementedError("not in this test");
  }
  void Barrier(const Caller&, cairn::v1::ReadOptions, Done<cairn::v1::RegistryHeader> done) override {
    No(&done);
  }
  std::unique_ptr<Wait> WaitForChange(const RegistryScope&, storage::Revision, absl::Duration,
                                      absl::AnyInvocable<void(bool)>) override {
    return nullptr;
  }

 private:
  template <typename T>
  static void No(Done<T>* done) {
    (*done)(absl::UnimplementedError("not in this test"));
  }

  int64_t revision_ = 1;
  std::map<std::tuple<std::string, std::string, std::string>, cairn::v1::Instance> instances_;
  std::map<std::pair<std::string, std::string>, int64_t> changed_;
};

inline cairn::v1::Instance MakeInstance(std::string service, std::string id, std::string address,
                                        uint32_t port) {
  cairn::v1::Instance instance;
  instance.set_service(std::move(service));
  instance.set_id(std::move(id));
  instance.set_address(std::move(address));
  if (port != 0) instance.add_ports()->set_number(port);
  return instance;
}

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_API_DNS_FIXED_REGISTRY_H_
