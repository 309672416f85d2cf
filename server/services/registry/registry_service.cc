#include "server/services/registry/registry_service.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {

using storage::Revision;

namespace {

uint32_t MinTtlSeconds(absl::Duration election_timeout) {
  const auto floor =
      static_cast<uint32_t>(absl::ToInt64Seconds(absl::Ceil(election_timeout * 1.5, absl::Seconds(1))));
  return std::max(floor, registry_limits::kMinTtlS);
}

// The key of a namespace is a prefix of its services' keys. An empty name stands for all. All spellings of a
// service share a key.
std::string WaitKey(const std::string& name_space, const std::string& service) {
  if (name_space.empty()) return "";
  return name_space + '\0' + (service.empty() ? "" : absl::AsciiStrToLower(service) + '\0');
}

struct ChangeWait final : Registry::Wait {
  void Finish(bool changed) {
    wait.reset();
    timer.reset();
    std::exchange(done, nullptr)(changed);
  }

  absl::AnyInvocable<void(bool changed)> done;
  std::unique_ptr<ScopeWaits::Wait> wait;
  std::unique_ptr<Timer> timer;
};

}  // namespace

RegistryService::RegistryService(MemberKernel& kernel, MemberQueries& queries, const RegistryOptions& options)
    : kernel_(kernel),
      queries_(queries),
      min_ttl_s_(MinTtlSeconds(options.election_timeout)),
      allow_checks_(options.allow_checks),
      wall_clock_ms_(options.wall_clock_ms),
      on_conflict_(options.on_conflict),
      answerer_{kernel.cluster_id(), kernel.self().value()},
      watches_(TableWatches::PortsOf(kernel), catalog_, answerer_),
      change_waits_(kernel.loop()),
      picks_(options.pick_seed),
      feed_(kernel, std::string(1, storage::kInstanceTable), *this),
      fresh_reads_(kernel, feed_, {registry_limits::kWaitingReads, registry_limits::kReadTimeLimit}) {
  queries_.SetHandler(QueryKind::kRegistrySubscribers,
                      [this](std::string_view question) { return AnswerSubscribers(question); });
  feed_.Start();
}

RegistryService::~RegistryService() {
  Stop();
  *alive_ = false;
}

void RegistryService::Stop() {
  if (feed_.stopped()) return;
  heartbeats_.StartAll();
  queries_.SetHandler(QueryKind::kRegistrySubscribers, nullptr);
  feed_.Stop();
}

// --- The catalog ---

void RegistryService::OnReading(Revision revision) {
  ++rebuilds_;
  catalog_.BeginAt(revision);
}

void RegistryService::OnStored(std::string_view key, std::string_view value, Revision mod_revision) {
  catalog_.Load(key, value, mod_revision);
}

void RegistryService::OnRead() {
  watches_.OnRebuilt();
  change_waits_.WakeAll();
  if (observer_ != nullptr) observer_->OnInstancesRebuilt();
  fresh_reads_.OnAdvanced();
}

void RegistryService::OnChanged(std::string_view key, const std::string_view* value, Revision revision) {
  InstanceChanged change;
  CatalogService* service = catalog_.Apply(key, value, revision, &change);
  if (service == nullptr) return;
  const auto tell = [this, revision](const CatalogService& of, InstanceChanged changed) {
    if (!conflicts_.empty()) conflicts_.OnChanged(changed, kernel_.loop().Now());
    if (on_change_ != nullptr) on_change_(of, changed, revision, feed_.author());
    changes_[of.name].push_back(std::move(changed));
  };
  if (change.after == nullptr && change.before != nullptr) picks_.OnRemoved(*service, *change.before);
  tell(*service, std::move(change));
  catalog_.FollowNode(*service, revision, tell);
}

void RegistryService::OnAdvanced(Revision revision) {
  const Revision before = catalog_.revision();
  catalog_.Advance(revision);
  const CatalogChanges changes = std::exchange(changes_, {});
  // Not yet whole after a start, or a new state: OnRead follows.
  if (!ready()) return;
  watches_.OnChanged(before, changes);
  for (const auto& [name, changed] : changes) {
    if (change_waits_.size() > 0)
      change_waits_.OnKey(storage::Space::kSystem, WaitKey(name.name_space, name.service));
  }
  if (observer_ != nullptr && !changes.empty()) observer_->OnInstancesChanged(changes);
  fresh_reads_.OnAdvanced();
}

void RegistryService::OnLeaving(bool was_ready) {
  if (!was_ready) return;  // an unfinished catalog was not shown to anybody
  watches_.OnRebuilding();
  picks_.Clear();
}

void RegistryService::FailAll(const absl::Status& why) {
  watches_.EndAll(why);
  change_waits_.WakeAllNow();
  fresh_reads_.FailAll(why);
}

std::vector<std::string> RegistryService::Spellings(std::string_view name_space,
                                                    std::string_view service) const {
  std::vector<std::string> names;
  for (const CatalogService* one : catalog_.Spellings(name_space, service))
    names.push_back(one->name.service);
  return names;
}

bool RegistryService::IsWatched(const ServiceName& name) const {
  return watches_.Has(name) ||
         (other_watchers_ != nullptr && other_watchers_(name.name_space, name.service)) ||
         change_waits_.HasPrefix(storage::Space::kSystem, WaitKey(name.name_space, name.service));
}

// Consul's API and DNS ask this for each lookup, also if their caches have the answer.
Revision RegistryService::ChangedAt(const RegistryScope& scope) const {
  if (!scope.service.empty()) NoteLookup(scope.name_space, scope.service);
  if (scope.ignores_case && !scope.service.empty())
    return catalog_.AnySpellingChangedAt(scope.name_space, scope.service);
  return catalog_.ChangedAt(scope.name_space, scope.service);
}

std::unique_ptr<Registry::Wait> RegistryService::WaitForChange(const RegistryScope& scope, Revision after,
                                                               absl::Duration timeout,
                                                               absl::AnyInvocable<void(bool changed)> done) {
  auto handle = std::make_unique<ChangeWait>();
  ChangeWait& wait = *handle;
  wait.done = std::move(done);
  const bool refused = !feed_.CheckServing().ok() || change_waits_.size() >= registry_limits::kChangeWaits;
  const auto look = [this, &wait, scope, after, refused] {
    if (refused || !feed_.CheckServing().ok()) return wait.Finish(false);
    if (ChangedAt(scope) > after) wait.Finish(true);
  };
  wait.wait = change_waits_.Add(
      {{.space = storage::Space::kSystem, .prefix = WaitKey(scope.name_space, scope.service)}}, look,
      refused || ChangedAt(scope) > after);
  wait.timer = kernel_.loop().After(std::min(timeout, registry_limits::kMaxChangeWait),
                                    [&wait] { wait.Finish(false); });
  return handle;
}

absl::StatusOr<std::unique_ptr<TableWatch>> RegistryService::Watch(const Caller& caller,
                                                                   v1::WatchRequest request,
                                                                   std::string peer_address,
                                                                   TableWatchSink* sink) {
  absl::Status status = feed_.CheckServing();
  if (status.ok()) status = CheckCaughtUp(kernel_);
  if (status.ok()) status = kernel_.Check(caller, NeedOf(internal::SERVICE_READ, request));
  if (status.ok()) status = CheckNames(request.namespace_(), request.service());
  if (status.ok()) status = CheckSelector(request.selector());
  if (status.ok()) status = CheckClientName(request.client_name());
  if (status.ok() && request.after_revision() < 0) {
    status = absl::InvalidArgumentError(
        absl::StrCat("after_revision ", request.after_revision(),
                     " is below 0: give the revision of the last response seen, or 0 for the full state"));
  }
  if (!status.ok()) return status;
  return watches_.Add(request, caller, std::move(peer_address), sink);
}

RegistryStats RegistryService::stats() const {
  RegistryStats stats = counted_;
  stats.services = catalog_.services();
  stats.degraded_services = catalog_.degraded_services();
  stats.change_waits = change_waits_.size();
  stats.pickers = picks_.kept();
  stats.picker_bytes = picks_.kept_bytes();
  stats.ready = feed_.ready();
  for (const auto state : {cairn::v1::INSTANCE_STATE_STARTING, cairn::v1::INSTANCE_STATE_PASSING,
                           cairn::v1::INSTANCE_STATE_WARNING, cairn::v1::INSTANCE_STATE_CRITICAL,
                           cairn::v1::INSTANCE_STATE_DRAINING}) {
    stats.instances.emplace_back(state, catalog_.instances_in(state));
  }
  stats.watches = watches_.stats();
  return stats;
}

}  // namespace cairn::server
