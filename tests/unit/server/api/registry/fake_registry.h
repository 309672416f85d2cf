// A registry for doors under test: the rules a door can see, in memory, answered at once.
#ifndef CAIRN_TESTS_UNIT_SERVER_API_REGISTRY_FAKE_REGISTRY_H_
#define CAIRN_TESTS_UNIT_SERVER_API_REGISTRY_FAKE_REGISTRY_H_

#include <algorithm>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "common/names/limits.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

class FakeRegistry final : public Registry {
 public:
  using Instance = cairn::v1::Instance;
  using Key = std::tuple<std::string, std::string, std::string>;

  // --- What a test sets and sees ---
  absl::Status linearizable_reads;  // not OK: there is no quorum
  absl::Status writes;
  std::vector<cairn::v1::Heartbeat> heartbeats;
  std::vector<cairn::v1::PickRequest> pick_requests;
  std::vector<cairn::v1::WatchRequest> watch_requests;
  std::vector<TableWatchSink*> sinks;
  int resumed = 0;
  int watches = 0;  // that stand
  absl::Status watch_refusal;
  // Barriers wait until PassBarriers.
  bool holds_barriers = false;
  size_t PassBarriers() {
    auto passed = std::exchange(barriers_, {});
    for (auto& done : passed) done(Header());
    return passed.size();
  }
  // What somebody else does just before the next registration.
  std::function<void()> meanwhile;
  mutable size_t visits = 0;  // calls
  uint64_t rebuilt = 0;
  mutable size_t sweeps = 0;  // visits of all services of a namespace

  const std::map<Key, Instance>& instances() const { return instances_; }
  const Instance* Find(const std::string& service, const std::string& id) const {
    const auto found = instances_.find({"default", service, id});
    return found == instances_.end() ? nullptr : &found->second;
  }
  void SetState(const std::string& service, const std::string& id, cairn::v1::InstanceState state) {
    Instance& instance = instances_.at({"default", service, id});
    instance.set_state(state);
    Touch(&instance);
  }
  // What the first check that the members run has come to.
  void SetCheckState(const std::string& service, const std::string& id, cairn::v1::InstanceState state) {
    Instance& instance = instances_.at({"default", service, id});
    const auto run = std::find_if(instance.checks().begin(), instance.checks().end(),
                                  [](const cairn::v1::Check& check) { return !check.has_ttl(); });
    StatusOf(run->id(), &instance)->set_state(state);
    Touch(&instance);
  }
  // Changes that are none of the registry's.
  void AddUnrelatedRevisions(int64_t count) { revision_ += count; }
  // Lets all waits that are open run out.
  void TimeOut() {
    for (auto& [id, wait] : std::exchange(waits_, {})) wait.done(false);
  }
  size_t waits() const { return waits_.size(); }
  int64_t revision() const { return revision_; }

  // --- Registry ---
  void Register(const Caller&, cairn::v1::RegisterRequest request,
                Done<cairn::v1::RegisterResponse> done) override {
    if (!writes.ok()) return done(writes);
    if (const auto others = std::exchange(meanwhile, nullptr)) others();
    cairn::v1::RegisterResponse response;
    for (Instance instance : request.instances()) {
      cairn::v1::RegisterResult* result = response.add_results();
      if (instance.service().empty() || instance.address().empty()) {
        result->set_code(3);
        result->set_error("a name is empty");
        continue;
      }
      if (instance.namespace_().empty()) instance.set_namespace_("default");
      const auto known = instances_.find({instance.namespace_(), instance.service(), instance.id()});
      const int64_t current = known == instances_.end() ? 0 : known->second.generation();
      if (request.if_unchanged() && instance.generation() != current) {
        result->set_code(9);
        result->set_error("it has been registered again since");
        continue;
      }
      if (instance.state() == cairn::v1::INSTANCE_STATE_UNSPECIFIED) {
        instance.set_state(cairn::v1::INSTANCE_STATE_PASSING);
      }
      Instance& stored = instances_[{instance.namespace_(), instance.service(), instance.id()}];
      const int64_t generation = ++generations_;
      const int64_t created = stored.create_revision();
      const Instance former = std::exchange(stored, std::move(instance));
      TakeOverChecks(former, &stored);
      stored.set_draining(request.if_unchanged() && former.draining());
      if (stored.draining()) stored.set_state(cairn::v1::INSTANCE_STATE_DRAINING);
      if (stored.draining()) *stored.mutable_decisions() = former.decisions();
      stored.set_generation(generation);
      Touch(&stored);
      stored.set_create_revision(created != 0 ? created : revision_);
      result->set_generation(generation);
      result->set_ttl_s(stored.ttl_s());
    }
    *response.mutable_header() = Header();
    done(std::move(response));
  }

  void Heartbeat(const Caller&, cairn::v1::HeartbeatRequest request,
                 Done<cairn::v1::HeartbeatResponse> done) override {
    if (!writes.ok()) return done(writes);
    cairn::v1::HeartbeatResponse response;
    for (int i = 0; i < request.heartbeats_size(); ++i) {
      const cairn::v1::Heartbeat& beat = request.heartbeats(i);
      heartbeats.push_back(beat);
      const auto found = instances_.find(KeyOf(beat.instance()));
      if (found == instances_.end() || !IsMeant(beat.instance(), found->second)) {
        response.add_not_found(static_cast<uint32_t>(i));
        continue;
      }
      if (!beat.check().empty()) {
        if (!ReportCheck(beat, &found->second)) response.add_not_found(static_cast<uint32_t>(i));
        continue;
      }
      if (beat.state() == cairn::v1::INSTANCE_STATE_UNSPECIFIED || beat.state() == found->second.state()) {
        continue;
      }
      found->second.set_state(beat.state());
      found->second.set_note(beat.note());
      Touch(&found->second);
    }
    *response.mutable_header() = Header();
    done(std::move(response));
  }

  void Deregister(const Caller&, cairn::v1::DeregisterRequest request,
                  Done<cairn::v1::DeregisterResponse> done) override {
    if (!writes.ok()) return done(writes);
    if (request.instances_size() > registry_limits::kRemovals) {
      return done(absl::InvalidArgumentError("too many instances"));
    }
    cairn::v1::DeregisterResponse response;
    for (int i = 0; i < request.instances_size(); ++i) {
      const auto found = instances_.find(KeyOf(request.instances(i)));
      if (found == instances_.end() || !IsMeant(request.instances(i), found->second)) {
        response.add_not_found(static_cast<uint32_t>(i));
        continue;
      }
      Touch(&found->second);
      instances_.erase(found);
      Wake();
    }
    *response.mutable_header() = Header();
    done(std::move(response));
  }

  void Drain(const Caller&, cairn::v1::DrainRequest request, Done<cairn::v1::DrainResponse> done) override {
    const auto found = instances_.find(KeyOf(request.instance()));
    if (found == instances_.end()) return done(absl::NotFoundError("there is no such instance"));
    found->second.set_draining(!request.cancel());
    found->second.clear_decisions();
    if (!request.cancel()) found->second.add_decisions()->set_kind(cairn::v1::InstanceDecision::KIND_DRAIN);
    found->second.set_state(request.cancel() ? cairn::v1::INSTANCE_STATE_PASSING
                                             : cairn::v1::INSTANCE_STATE_DRAINING);
    Touch(&found->second);
    cairn::v1::DrainResponse response;
    *response.mutable_header() = Header();
    *response.mutable_instance() = found->second;
    done(std::move(response));
  }

  void SetStatus(const Caller&, cairn::v1::SetStatusRequest request,
                 Done<cairn::v1::SetStatusResponse> done) override {
    const auto found = instances_.find(KeyOf(request.instance()));
    if (found == instances_.end()) return done(absl::NotFoundError("there is no such instance"));
    found->second.set_set_state(request.state());
    found->second.set_state(request.state() == cairn::v1::INSTANCE_STATE_UNSPECIFIED
                                ? cairn::v1::INSTANCE_STATE_PASSING
                                : request.state());
    found->second.set_note(request.note());
    Touch(&found->second);
    cairn::v1::SetStatusResponse response;
    *response.mutable_header() = Header();
    *response.mutable_instance() = found->second;
    done(std::move(response));
  }

  void Edit(const Caller&, cairn::v1::EditRequest, Done<cairn::v1::EditResponse> done) override {
    done(absl::UnimplementedError("the fake registry does not edit instances"));
  }

  void Discover(const Caller&, cairn::v1::DiscoverRequest request,
                Done<cairn::v1::DiscoverResponse> done) override {
    if (!request.read().stale() && !linearizable_reads.ok()) return done(linearizable_reads);
    cairn::v1::DiscoverResponse response;
    *response.mutable_header() = Header();
    if (request.read().stale()) response.mutable_header()->set_age_ms(1500);
    const std::string name_space = request.namespace_().empty() ? "default" : request.namespace_();
    for (const auto& [key, instance] : instances_) {
      if (std::get<0>(key) != name_space || std::get<1>(key) != request.service()) continue;
      if (request.selector().only_healthy() && instance.state() != cairn::v1::INSTANCE_STATE_PASSING)
        continue;
      *response.add_instances() = instance;
    }
    done(std::move(response));
  }

  void DiscoverEncoded(const Caller& caller, cairn::v1::DiscoverRequest request,
                       Done<std::string> done) override {
    Discover(caller, std::move(request), [done = std::move(done)](const auto& found) mutable {
      found.ok() ? done(found->SerializeAsString()) : done(found.status());
    });
  }

  // The first that can be used.
  void Pick(const Caller&, cairn::v1::PickRequest request, Done<cairn::v1::PickResponse> done) override {
    pick_requests.push_back(request);
    if (request.linearizable() && !linearizable_reads.ok()) return done(linearizable_reads);
    cairn::v1::PickResponse response;
    *response.mutable_header() = Header();
    if (!request.linearizable() && !linearizable_reads.ok()) response.mutable_header()->set_age_ms(1500);
    bool known = false;
    for (const auto& [key, instance] : instances_) {
      if (std::get<1>(key) != request.service()) continue;
      known = true;
      if (instance.state() != cairn::v1::INSTANCE_STATE_PASSING) continue;
      *response.mutable_instance() = instance;
      return done(std::move(response));
    }
    done(known ? absl::FailedPreconditionError("none can be used") : absl::NotFoundError("there is none"));
  }

  void ListInstances(const Caller&, cairn::v1::ListInstancesRequest,
                     Done<cairn::v1::ListInstancesResponse> done) override {
    done(absl::UnimplementedError("the fake has no search"));
  }

  void ListServices(const Caller&, cairn::v1::ListServicesRequest request,
                    Done<cairn::v1::ListServicesResponse> done) override {
    if (!request.read().stale() && !linearizable_reads.ok()) return done(linearizable_reads);
    cairn::v1::ListServicesResponse response;
    *response.mutable_header() = Header();
    for (const auto& [key, instance] : instances_) {
      const bool known = !response.services().empty() &&
                         response.services(response.services_size() - 1).service() == std::get<1>(key);
      cairn::v1::ServiceSummary* summary =
          known ? response.mutable_services(response.services_size() - 1) : response.add_services();
      summary->set_namespace_(std::get<0>(key));
      summary->set_service(std::get<1>(key));
      summary->set_instances(summary->instances() + 1);
      for (const std::string& tag : instance.tags()) {
        if (std::find(summary->tags().begin(), summary->tags().end(), tag) == summary->tags().end()) {
          summary->add_tags(tag);
        }
      }
    }
    done(std::move(response));
  }

  void Subscribers(const Caller&, cairn::v1::SubscribersRequest,
                   Done<cairn::v1::SubscribersResponse> done) override {
    cairn::v1::SubscribersResponse response;
    *response.mutable_header() = Header();
    done(std::move(response));
  }

  void Change(const Caller& caller, Planner planner, Checked done) override {
    InstancePlan plan;
    absl::Status status = linearizable_reads.ok() ? planner(&plan) : linearizable_reads;
    if (const auto others = std::exchange(meanwhile, nullptr)) {
      others();
      return Change(caller, std::move(planner), std::move(done));
    }
    for (const InstanceStep& step : plan.steps) {
      if (status.ok()) status = TakeStep(caller, step);
    }
    done(status);
  }
  absl::Status TakeStep(const Caller& caller, const InstanceStep& step) {
    absl::Status status;
    const auto keep = [&status](const auto& response) { status = response.status(); };
    cairn::v1::InstanceId id;
    id.set_namespace_(step.instance.namespace_());
    id.set_service(step.instance.service());
    id.set_id(step.instance.id());
    if (step.kind == InstanceStep::Kind::kRegister) {
      cairn::v1::RegisterRequest request;
      request.set_if_unchanged(step.relation != internal::RELATION_REPLACES);
      *request.add_instances() = step.instance;
      Register(caller, request, [&status](const auto& response) {
        status = !response.ok() ? response.status()
                                : absl::Status(static_cast<absl::StatusCode>(response->results(0).code()),
                                               response->results(0).error());
      });
    } else if (step.kind == InstanceStep::Kind::kRemove) {
      cairn::v1::DeregisterRequest request;
      *request.add_instances() = id;
      Deregister(caller, request, keep);
    } else if (step.kind == InstanceStep::Kind::kSetState) {
      cairn::v1::SetStatusRequest request;
      *request.mutable_instance() = id;
      request.set_state(step.state);
      request.set_note(step.note);
      SetStatus(caller, request, keep);
    } else {
      cairn::v1::DrainRequest request;
      *request.mutable_instance() = id;
      request.set_cancel(step.kind == InstanceStep::Kind::kEndDrain);
      Drain(caller, request, keep);
    }
    return status;
  }
  void AuthorizeWrite(const Caller&, const std::string&, const std::string&, Checked done) override {
    done(absl::OkStatus());
  }
  void AuthorizeWatch(const Caller&, const cairn::v1::WatchRequest&, Checked done) override {
    done(absl::OkStatus());
  }
  absl::StatusOr<std::unique_ptr<TableWatch>> Watch(const Caller&, cairn::v1::WatchRequest request,
                                                    std::string, TableWatchSink* sink) override {
    if (!watch_refusal.ok()) return watch_refusal;
    class Stands final : public TableWatch {
     public:
      explicit Stands(FakeRegistry& registry) : registry_(registry) { ++registry_.watches; }
      ~Stands() override { --registry_.watches; }
      void Resume() override { ++registry_.resumed; }

     private:
      FakeRegistry& registry_;
    };
    watch_requests.push_back(std::move(request));
    sinks.push_back(sink);
    return std::make_unique<Stands>(*this);
  }

  bool ready() const override { return true; }
  uint64_t rebuilds() const override { return rebuilt; }
  size_t degraded_services() const override { return 0; }
  std::optional<std::vector<std::string>> ServicesChangedAfter(std::string_view,
                                                               storage::Revision) const override {
    return std::nullopt;
  }
  void Barrier(const Caller&, cairn::v1::ReadOptions read, Done<cairn::v1::RegistryHeader> done) override {
    if (!read.stale() && !linearizable_reads.ok()) return done(linearizable_reads);
    if (holds_barriers) return barriers_.push_back(std::move(done));
    done(Header());
  }

  void Visit(const RegistryScope& scope,
             const std::function<bool(const Instance& instance)>& visit) const override {
    ++visits;
    if (scope.service.empty()) ++sweeps;
    for (const auto& [key, instance] : instances_) {
      if (!scope.name_space.empty() && scope.name_space != std::get<0>(key)) continue;
      if (!scope.service.empty() && scope.service != std::get<1>(key)) continue;
      if (!visit(instance)) return;
    }
  }

  std::shared_ptr<const CatalogInstance> FindInstance(std::string_view, std::string_view,
                                                      std::string_view) const override {
    return nullptr;
  }
  void VisitNode(const std::string& name_space, const std::string& node,
                 const std::function<bool(const Instance& instance)>& visit) const override {
    for (const auto& [key, instance] : instances_) {
      if (std::get<0>(key) == (name_space.empty() ? "default" : name_space) && NodeNameOf(instance) == node &&
          !visit(instance))
        return;
    }
  }

  // This registry matches names exactly.
  std::vector<std::string> Spellings(std::string_view name_space, std::string_view service) const override {
    if (!changed_.contains({std::string(name_space), std::string(service)})) return {};
    return {std::string(service)};
  }

  storage::Revision ChangedAt(const RegistryScope& scope) const override {
    int64_t at = 1;
    for (const auto& [name, revision] : changed_) {
      if (!scope.name_space.empty() && scope.name_space != name.first) continue;
      if (!scope.service.empty() && scope.service != name.second) continue;
      at = std::max(at, revision);
    }
    return storage::Revision(at);
  }

  std::unique_ptr<Wait> WaitForChange(const RegistryScope& scope, storage::Revision after, absl::Duration,
                                      absl::AnyInvocable<void(bool changed)> done) override {
    class Waits final : public Wait {
     public:
      Waits(FakeRegistry& registry, int64_t id) : registry_(registry), id_(id) {}
      ~Waits() override { registry_.waits_.erase(id_); }

     private:
      FakeRegistry& registry_;
      const int64_t id_;
    };
    const int64_t id = next_wait_++;
    waits_.emplace(id, Waiting{scope, after, std::move(done)});
    auto wait = std::make_unique<Waits>(*this, id);
    Wake();
    return wait;
  }

 private:
  struct Waiting {
    RegistryScope scope;
    storage::Revision after;
    absl::AnyInvocable<void(bool)> done;
  };

  // --- Checks that their owner reports ---
  static cairn::v1::CheckStatus* StatusOf(const std::string& check, Instance* instance) {
    for (cairn::v1::CheckStatus& status : *instance->mutable_check_status()) {
      if (status.id() == check) return &status;
    }
    cairn::v1::CheckStatus* added = instance->add_check_status();
    added->set_id(check);
    return added;
  }

  static void ShowWorst(Instance* instance) {
    int worst = cairn::v1::INSTANCE_STATE_PASSING;
    for (const cairn::v1::CheckStatus& status : instance->check_status()) {
      const bool is_new = status.state() == cairn::v1::INSTANCE_STATE_STARTING;
      worst = std::max<int>(worst, is_new ? cairn::v1::INSTANCE_STATE_CRITICAL : status.state());
    }
    instance->set_state(static_cast<cairn::v1::InstanceState>(worst));
  }

  static void TakeOverChecks(const Instance& former, Instance* instance) {
    bool any_reported = false;
    for (const cairn::v1::Check& check : instance->checks()) {
      const auto& all = former.check_status();
      const auto known = std::find_if(all.begin(), all.end(), [&](const cairn::v1::CheckStatus& status) {
        return status.id() == check.id();
      });
      if (known == all.end() && !check.has_ttl()) continue;
      cairn::v1::CheckStatus* status = StatusOf(check.id(), instance);
      status->set_state(cairn::v1::INSTANCE_STATE_STARTING);
      if (known != all.end()) *status = *known;
      if (!check.has_ttl()) continue;
      any_reported = true;
      if (check.begin_state() != cairn::v1::INSTANCE_STATE_UNSPECIFIED)
        status->set_state(check.begin_state());
    }
    if (any_reported) ShowWorst(instance);
  }

  bool ReportCheck(const cairn::v1::Heartbeat& beat, Instance* instance) {
    const auto& checks = instance->checks();
    const bool is_reported = std::any_of(checks.begin(), checks.end(), [&](const cairn::v1::Check& check) {
      return check.has_ttl() && check.id() == beat.check();
    });
    if (!is_reported) return false;
    cairn::v1::CheckStatus* status = StatusOf(beat.check(), instance);
    if (status->state() == beat.state()) return true;
    status->set_state(beat.state());
    status->set_note(beat.note());
    ShowWorst(instance);
    Touch(instance);
    return true;
  }

  static Key KeyOf(const cairn::v1::InstanceId& id) {
    return {id.namespace_().empty() ? "default" : id.namespace_(), id.service(), id.id()};
  }

  static bool IsMeant(const cairn::v1::InstanceId& id, const Instance& instance) {
    return id.generation() == 0 || id.generation() == instance.generation();
  }

  cairn::v1::RegistryHeader Header() const {
    cairn::v1::RegistryHeader header;
    header.set_member_id(1);
    header.set_revision(revision_);
    return header;
  }

  void Touch(Instance* instance) {
    instance->set_mod_revision(++revision_);
    changed_[{instance->namespace_(), instance->service()}] = revision_;
    Wake();
  }

  void Wake() {
    std::vector<absl::AnyInvocable<void(bool)>> woken;
    for (auto wait = waits_.begin(); wait != waits_.end();) {
      if (ChangedAt(wait->second.scope) > wait->second.after) {
        woken.push_back(std::move(wait->second.done));
        wait = waits_.erase(wait);
      } else {
        ++wait;
      }
    }
    for (auto& done : woken) done(true);
  }

  std::vector<Done<cairn::v1::RegistryHeader>> barriers_;
  std::map<Key, Instance> instances_;
  std::map<std::pair<std::string, std::string>, int64_t> changed_;
  std::map<int64_t, Waiting> waits_;
  int64_t next_wait_ = 1;
  int64_t generations_ = 0;  // in the order of registration, of whichever instances
  int64_t revision_ = 1;
};

}  // namespace cairn::server

#endif  // CAIRN_TESTS_UNIT_SERVER_API_REGISTRY_FAKE_REGISTRY_H_
