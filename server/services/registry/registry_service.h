// The registry on one member: the doors' calls become commands, keep-alives, and reads of the catalog.
//
//   Register, Deregister, Drain, SetStatus ─▶ a command each, proposed together        (writes.cc)
//   Change, Edit ─▶ a barrier, a plan, one command                                     (writes.cc)
//   Heartbeat ─▶ keep-alives of the instances' leases; a command where a state changes (heartbeats.cc)
//   Discover, the lists, Visit ─▶ the catalog, as fresh as was asked for               (reads.cc)
//   Pick ─▶ a picker over the catalog, kept from one call to the next                  (reads.cc, picks.h)
//   Watch, Subscribers ─▶ RegistryWatches; other members' by MemberQueries             (reads.cc)
//   every call ─▶ the caller's rights first                                            (rights.cc)
//
// Thread safety: the core loop's thread.
// Lifetime:      kernel, queries and what callers gave outlive it. Stop() before the kernel stops.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_SERVICE_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_SERVICE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "common/names/names.h"
#include "proto/internal/command.pb.h"
#include "server/core/kernel/client_status.h"
#include "server/core/kernel/fresh_reads.h"
#include "server/core/kernel/member_kernel.h"
#include "server/core/kernel/member_queries.h"
#include "server/core/kernel/scope_waits.h"
#include "server/core/kernel/table_feed.h"
#include "server/services/registry/catalog.h"
#include "server/services/registry/command_pacer.h"
#include "server/services/registry/encoding.h"
#include "server/services/registry/heartbeat_batcher.h"
#include "server/services/registry/id_conflicts.h"
#include "server/services/registry/picks.h"
#include "server/services/registry/registry.h"
#include "server/services/registry/watches.h"

namespace cairn::server {

struct RegistryOptions {
  // TTLs below one and a half of it are raised: shorter ones would run out while a leader is elected.
  absl::Duration election_timeout = absl::Seconds(1);
  // Of what Pick draws; another one in each process.
  uint64_t pick_seed = 0;
  // Whether the targets of an instance's checks are allowed; none: all are. INVALID_ARGUMENT with the reason.
  std::function<absl::Status(const cairn::v1::Instance& instance)> allow_checks = nullptr;
  // Milliseconds since 1970. Without it, registrations have no time.
  std::function<int64_t()> wall_clock_ms = nullptr;
  std::function<void(const IdConflicts::Conflict&)> on_conflict = nullptr;
};

// Since the process began, by instance or item, whatever the door.
struct RegistryStats {
  uint64_t registrations = 0;
  uint64_t deregistrations = 0;
  uint64_t heartbeats = 0;
  uint64_t heartbeats_not_found = 0;
  uint64_t reports = 0;  // heartbeats that became a command
  uint64_t discovers = 0;
  uint64_t picks = 0;
  size_t services = 0;
  size_t degraded_services = 0;
  size_t change_waits = 0;
  size_t pickers = 0;
  size_t picker_bytes = 0;
  bool ready = false;
  std::vector<std::pair<cairn::v1::InstanceState, size_t>> instances;  // by state
  RegistryWatchStats watches;
};

using CatalogChanges = RegistryWatches::Changes;

class RegistryService final : public Registry, private TableFeed::Owner {
 public:
  RegistryService(MemberKernel& kernel, MemberQueries& queries, const RegistryOptions& options);
  ~RegistryService() override;

  // Ends all watches and answers all that waits; what comes later is refused.
  void Stop();

  RegistryStats stats() const;

  // For those who keep something beside the catalog: it changes before the observer is called.
  const Catalog& catalog() const { return catalog_; }
  class Observer {
   public:
    virtual ~Observer() = default;
    virtual void OnInstancesChanged(const CatalogChanges& changes) = 0;
    // Everything may have changed.
    virtual void OnInstancesRebuilt() = 0;
  };
  // Borrowed, one at most; nullptr takes it back. Must not propose from within its calls.
  void SetObserver(Observer* observer) { observer_ = observer; }
  // Hears of each change while the service still has the counts from just after it. The author may be null.
  using ChangeListener = std::function<void(const CatalogService&, const InstanceChanged&, storage::Revision,
                                            const storage::ChangeAuthor*)>;
  void SetChangeListener(ChangeListener listener) { on_change_ = std::move(listener); }
  // Hears of each lookup of one service, through any API.
  using LookupListener = std::function<void(std::string_view name_space, std::string_view service)>;
  void SetLookupListener(LookupListener listener) { on_lookup_ = std::move(listener); }
  // True if a watch, a blocking query or an xDS stream of this member follows the service.
  bool IsWatched(const ServiceName& name) const;
  const IdConflicts& conflicts() const { return conflicts_; }

  // Every command on an instance goes through the pacer.
  CommandPacer& pacer() { return pacer_; }
  MemberQueries& queries() { return queries_; }

  // --- Registry ---
  bool ready() const override { return feed_.ready(); }
  uint64_t rebuilds() const override { return rebuilds_; }
  size_t degraded_services() const override { return catalog_.degraded_services(); }
  void Register(const Caller& caller, v1::RegisterRequest request, Done<v1::RegisterResponse> done) override;
  void Heartbeat(const Caller& caller, v1::HeartbeatRequest request,
                 Done<v1::HeartbeatResponse> done) override;
  void Deregister(const Caller& caller, v1::DeregisterRequest request,
                  Done<v1::DeregisterResponse> done) override;
  void Drain(const Caller& caller, v1::DrainRequest request, Done<v1::DrainResponse> done) override;
  void SetStatus(const Caller& caller, v1::SetStatusRequest request,
                 Done<v1::SetStatusResponse> done) override;
  void Edit(const Caller& caller, v1::EditRequest request, Done<v1::EditResponse> done) override;
  void Discover(const Caller& caller, v1::DiscoverRequest request, Done<v1::DiscoverResponse> done) override;
  void DiscoverEncoded(const Caller& caller, v1::DiscoverRequest request, Done<std::string> done) override;
  void Pick(const Caller& caller, v1::PickRequest request, Done<v1::PickResponse> done) override;
  void ListServices(const Caller& caller, v1::ListServicesRequest request,
                    Done<v1::ListServicesResponse> done) override;
  void ListInstances(const Caller& caller, v1::ListInstancesRequest request,
                     Done<v1::ListInstancesResponse> done) override;
  void Subscribers(const Caller& caller, v1::SubscribersRequest request,
                   Done<v1::SubscribersResponse> done) override;
  void Change(const Caller& caller, Planner plan, Checked done) override;
  void AuthorizeWrite(const Caller& caller, const std::string& name_space, const std::string& service,
                      Checked done) override;
  void AuthorizeWatch(const Caller& caller, const v1::WatchRequest& request, Checked done) override;
  absl::StatusOr<std::unique_ptr<TableWatch>> Watch(const Caller& caller, v1::WatchRequest request,
                                                    std::string peer_address, TableWatchSink* sink) override;
  void SetOtherSubscribers(const ListSubscribers& list) override { other_subscribers_ = list; }
  void SetOtherWatchers(const HasWatcher& has) override { other_watchers_ = has; }
  void Barrier(const Caller& caller, v1::ReadOptions read, Done<v1::RegistryHeader> done) override;
  void Visit(const RegistryScope& scope,
             const std::function<bool(const cairn::v1::Instance& instance)>& visit) const override;
  void VisitNode(const std::string& name_space, const std::string& node,
                 const std::function<bool(const cairn::v1::Instance& instance)>& visit) const override {
    catalog_.VisitNode(name_space, node, visit);
  }
  void VisitByNode(const std::string& name_space, const NodeFilter& wants,
                   const NodeVisitor& visit) const override {
    catalog_.VisitByNode(name_space, wants, visit);
  }
  void VisitTags(const std::string& name_space, const TagsVisitor& visit) const override;
  CatalogInstancePtr FindInstance(std::string_view name_space, std::string_view service,
                                  std::string_view id) const override;
  std::vector<std::string> Spellings(std::string_view name_space, std::string_view service) const override;
  storage::Revision ChangedAt(const RegistryScope& scope) const override;
  std::optional<std::vector<std::string>> ServicesChangedAfter(std::string_view name_space,
                                                               storage::Revision after) const override {
    return catalog_.ServicesChangedAfter(name_space, after);
  }
  std::unique_ptr<Wait> WaitForChange(const RegistryScope& scope, storage::Revision after,
                                      absl::Duration timeout,
                                      absl::AnyInvocable<void(bool changed)> done) override;

 private:
  class HeartbeatCall;
  class PlannedChange;

  // --- TableFeed::Owner ---
  void OnReading(storage::Revision revision) override;
  void OnStored(std::string_view key, std::string_view value, storage::Revision mod_revision) override;
  void OnRead() override;
  void OnChanged(std::string_view key, const std::string_view* value, storage::Revision revision) override;
  void OnAdvanced(storage::Revision revision) override;
  void OnLeaving(bool was_ready) override;
  void FailAll(const absl::Status& why) override;
  storage::Revision revision() const override { return catalog_.revision(); }

  // --- Rights (rights.cc) ---
  // `named` is a message with a namespace and a service.
  template <typename Named>
  static storage::Need NeedOf(internal::Right right, const Named& named) {
    return storage::Need::Service(right, NamespaceOrDefault(named.namespace_()), named.service());
  }
  // Kernel::Authorize. If `done` gets OK, this object still exists.
  void Authorize(const Caller& caller, const storage::Need& need, Checked done);
  // Returns false if the caller has `need`. Otherwise it takes over the call, and either refuses it or starts
  // `method` again with the right that this member has applied meanwhile.
  template <typename Request, typename Response>
  bool LacksRight(const Caller& caller, const storage::Need& need,
                  void (RegistryService::*method)(const Caller&, Request, Done<Response>), Request& request,
                  Done<Response>& done) {
    if (kernel_.Allows(caller, need)) return false;
    const storage::OwnedNeed missing(need);  // `need` points into the request.
    Authorize(caller, missing.view(),
              [this, caller, method, request = std::move(request),
               done = std::move(done)](const absl::Status& status) mutable {
                if (!status.ok()) return done(status);
                (this->*method)(caller, std::move(request), std::move(done));
              });
    return true;
  }
  // Calls back with the services on which the caller has service read. `only` is checked if it has a
  // service.
  void ReadableServices(const Caller& caller, const ServiceName& only, Done<Visible> done);

  // --- Writes (writes.cc) ---
  using Results = std::vector<storage::Result>;
  // Proposes them together; `done` gets their results in the same order.
  void ProposeAll(const Caller& caller, std::vector<internal::RegistryCommand> commands,
                  absl::AnyInvocable<void(Results)> done);
  // Answers with the instance after the step.
  template <typename Response>
  void ProposeOne(const Caller& caller, InstanceStep step, Done<Response> done);
  bool HasOlderMembers() const { return kernel_.store().level() < storage::Level::kSafeChoices; }
  internal::RegistryCommand CommandOf(InstanceStep step, internal::Origin origin) const;
  absl::Status CheckStep(const Caller& caller, const InstanceStep& step);
  void PrepareRegistrations(const Caller& caller, v1::RegisterRequest request,
                            Done<v1::RegisterResponse> done);
  struct Registrations;
  void ProposeRegistrations(const Caller& caller, Registrations& prepared, Done<v1::RegisterResponse> done);

  // --- Reads (reads.cc) ---
  void NoteLookup(std::string_view name_space, std::string_view service) const {
    if (on_lookup_ != nullptr) on_lookup_(name_space, service);
  }
  void CollectSubscribers(v1::SubscribersRequest request, const Visible& readable,
                          Done<v1::SubscribersResponse> done);
  std::string AnswerSubscribers(std::string_view question) const;
  v1::SubscribersResponse PageOfSubscribers(v1::SubscribersRequest request) const;

  MemberKernel& kernel_;
  MemberQueries& queries_;
  const uint32_t min_ttl_s_;
  const std::function<absl::Status(const cairn::v1::Instance&)> allow_checks_;
  const std::function<int64_t()> wall_clock_ms_;
  const std::function<void(const IdConflicts::Conflict&)> on_conflict_;
  Observer* observer_ = nullptr;
  ChangeListener on_change_;
  LookupListener on_lookup_;
  IdConflicts conflicts_;
  ListSubscribers other_subscribers_;
  HasWatcher other_watchers_;
  const Answerer answerer_;
  Catalog catalog_;
  CommandPacer pacer_{kernel_, catalog_};
  HeartbeatBatcher heartbeats_{kernel_.loop()};
  CatalogChanges changes_;  // since the catalog's revision
  RegistryWatches watches_;
  ScopeWaits change_waits_;
  InstancePicks picks_;
  TableFeed feed_;
  FreshReads fresh_reads_;
  RegistryStats counted_;
  uint64_t rebuilds_ = 0;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_REGISTRY_SERVICE_H_
