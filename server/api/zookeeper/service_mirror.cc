#include "server/api/zookeeper/service_mirror.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "common/instance/calls.h"
#include "common/message_text.h"
#include "common/names/names.h"
#include "common/zookeeper/acl.h"
#include "common/zookeeper/paths.h"
#include "server/api/zookeeper/service_node.h"
#include "server/services/registry/catalog.h"
#include "storage/tables/registry/instance_record.h"
#include "storage/tables/zookeeper/node_access.h"
#include "storage/tables/zookeeper/records.h"

namespace cairn::zookeeper {
namespace {

// A node's whole path must fit into one value of metadata.
constexpr size_t kMaxServicesPathBytes = 512;
constexpr absl::Duration kMirrorTick = absl::Milliseconds(500);
constexpr size_t kNamesPerStep = 128;
constexpr size_t kBytesPerStep = 128 << 10;
constexpr size_t kKeysPerSlice = 1024;
// A scan replaces a longer list of names.
constexpr size_t kMaxDueNames = 65'536;

// Returns NOT_FOUND for a missing node. Adds the size of the data that it has read to `*bytes`.
absl::StatusOr<v1::Instance> ReadServiceNode(storage::TableReader& tables, const std::string& path,
                                             size_t* bytes) {
  const std::optional<NodeRecord> node = FindNode(tables, path);
  const std::optional<NodeRecord> parent = node.has_value() ? FindNode(tables, ParentOf(path)) : std::nullopt;
  if (!parent.has_value() || IsWithin(path, kReservedPath)) return absl::NotFoundError("");
  *bytes += node->data().size() + node->acl().size() + parent->data().size() + parent->acl().size();
  // DNS answers everybody, so an instance must be one that every ZooKeeper client can discover.
  const Identities none;
  if (!AclAllows(node->acl(), kMayRead, {none}) || !AclAllows(parent->acl(), kMayRead, {none}))
    return absl::PermissionDeniedError("its ACL or its parent's does not let world:anyone read");
  return ParseServiceNode(path, node->data());
}

bool MatchesNode(const server::CatalogInstance& stored, const v1::Instance& wanted) {
  const v1::Instance& shown = stored.shown;
  const auto same_port = [](const v1::Port& a, const v1::Port& b) {
    return a.name() == b.name() && a.number() == b.number();
  };
  const auto is_shown = [&shown](const auto& pair) {
    const auto found = shown.metadata().find(pair.first);
    return found != shown.metadata().end() && found->second == pair.second;
  };
  return stored.reported == wanted.state() && shown.address() == wanted.address() &&
         shown.zone() == wanted.zone() && shown.version() == wanted.version() &&
         meaning::WeightOf(shown) == meaning::WeightOf(wanted) &&
         std::equal(shown.ports().begin(), shown.ports().end(), wanted.ports().begin(), wanted.ports().end(),
                    same_port) &&
         shown.metadata().size() == wanted.metadata().size() &&
         std::all_of(wanted.metadata().begin(), wanted.metadata().end(), is_shown);
}

WorkSource SourceOfNodeChanges(const storage::RevisionEvents& revision) {
  WorkSource source{.reason = internal::CommandSource::NODE_CHANGED};
  const storage::ChangeAuthor* author = revision.author.get();
  if (author == nullptr) return source;
  source.user = author->user;
  source.address = author->address;
  revision.ForEach(storage::Space::kSystem, [&](const storage::Event& event) {
    if (!event.is_delete || !event.key.starts_with(kSessionPrefix)) return;
    source.reason = author->kind == storage::ChangeAuthor::Kind::kExpiry
                        ? internal::CommandSource::SESSION_EXPIRED
                        : internal::CommandSource::SESSION_CLOSED;
  });
  return source;
}

}  // namespace

absl::Status CheckServicesPath(const std::string& path) {
  if (path.empty() || (path.size() <= kMaxServicesPathBytes && IsValidPath(path))) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(QuotedInMessage(path), " is not a node's path of at most ",
                                                 kMaxServicesPathBytes, " bytes: write it like /services"));
}

ServiceMirror::ServiceMirror(std::string path, const Dependencies& dependencies)
    : path_(std::move(path)),
      kernel_(dependencies.kernel),
      registry_(dependencies.registry),
      member_(dependencies.member),
      log_(dependencies.log),
      instance_prefix_(storage::InstancePrefix(server::kDefaultNamespace, "")),
      followed_(path_),
      timer_(kernel_.loop().After(kMirrorTick, [this] { Tick(); })) {
  kernel_.AddSystemListener(member_, this);
}

ServiceMirror::~ServiceMirror() { kernel_.RemoveSystemListener(this); }

void ServiceMirror::AddMetrics(server::MetricFamilies* out) const {
  if (path_.empty()) return;
  out->Gauge("cairn_zookeeper_mirror_active", "1 while this member leads and mirrors services.",
             Leads() ? 1 : 0);
  out->Counter("cairn_zookeeper_mirror_changes_total", "Instances that the mirror has registered or removed.",
               changes_);
  out->Counter("cairn_zookeeper_mirror_failures_total", "Failed changes, which the mirror tries again.",
               failures_);
  out->Counter("cairn_zookeeper_mirror_ignored_total",
               "Comparisons that found a node which cannot be mirrored. The log says why.", ignored_);
}

bool ServiceMirror::Leads() const {
  return work_ != nullptr && work_->term == kernel_.term() && kernel_.leader() == kernel_.self() &&
         registry_.ready();
}

void ServiceMirror::Tick() {
  timer_ = kernel_.loop().After(kMirrorTick, [this] { Tick(); });
  if (Leads()) {
    if (work_->taken.empty()) work_->taken.swap(work_->failed);
    return Schedule();
  }
  work_.reset();
  if (kernel_.leader() == kernel_.self() && registry_.ready()) BeginTerm();
}

// A new leader may not have applied all changes yet, and would register instances that have already left.
void ServiceMirror::BeginTerm() {
  work_ = std::make_unique<Work>();
  work_->term = kernel_.term();
  work_->awaited = 1;
  kernel_.LinearizableBarrier(member_, work_->lifetime.Guard([this](ClientError error) {
    error == ClientError::kOk ? OnAwaited() : work_.reset();
  }));
}

void ServiceMirror::OnApplied(std::span<const storage::RevisionEvents> revisions) {
  if (work_ == nullptr || followed_.empty()) return;
  for (const storage::RevisionEvents& revision : revisions) {
    const WorkSource source = SourceOfNodeChanges(revision);
    revision.ForEach(storage::Space::kSystem, [&](const storage::Event& event) { OnChange(event, source); });
  }
  Schedule();
}

void ServiceMirror::OnChange(const storage::Event& event, const WorkSource& source) {
  if (std::optional<Name> name = NameOfKey(event.key)) {
    if (work_->due.size() < kMaxDueNames) {
      if (event.key.starts_with(kNodePrefix)) work_->sources[*name] = source;
      work_->due.insert(*std::move(name));
    } else {
      work_->wants_scan = true;
    }
    return;
  }
  // A new ACL of a service's node can hide or show all its instances.
  const bool is_update = !event.is_delete && event.previous.main != storage::Revision(0);
  if (is_update && event.key.starts_with(kNodePrefix) && ParentOf(PathOfNodeKey(event.key)) == followed_)
    work_->wants_scan = true;
}

std::optional<ServiceMirror::Name> ServiceMirror::NameOfKey(std::string_view key) const {
  storage::InstanceName instance;
  if (key.starts_with(instance_prefix_) && storage::ParseInstanceKey(key, &instance))
    return Name{std::string(instance.service), std::string(instance.id)};
  if (!key.starts_with(kNodePrefix) || !key.substr(kNodePrefix.size()).starts_with(followed_))
    return std::nullopt;
  const std::string path = PathOfNodeKey(key);
  const std::string_view parent = ParentOf(path);
  if (parent == kRootPath || ParentOf(parent) != followed_) return std::nullopt;
  return Name{std::string(NameOf(parent)), std::string(NameOf(path))};
}

void ServiceMirror::Schedule() {
  Work& work = *work_;
  const bool is_idle = work.due.empty() && work.taken.empty() && !work.wants_scan && !work.scan_from;
  if (work.awaited != 0 || is_idle) return;
  ++work.awaited;
  kernel_.loop().Post(work.lifetime.Guard([this] { Step(); }));
}

void ServiceMirror::OnAwaited() {
  --work_->awaited;
  Schedule();
}

void ServiceMirror::Step() {
  if (!Leads()) return work_.reset();
  std::set<Name>& taken = work_->taken;
  if (taken.empty()) {
    taken.swap(work_->due);
    ScanSlice();
  }
  size_t names = 0, bytes = 0;
  for (auto name = taken.begin(); name != taken.end() && names < kNamesPerStep && bytes < kBytesPerStep;
       ++names) {
    const bool is_compared = Compare(*name, &bytes);
    if (is_compared) work_->sources.erase(*name);
    name = is_compared ? taken.erase(name) : std::next(name);
  }
  OnAwaited();
}

// A scan visits the keys of the registry, and then the keys below the path.
void ServiceMirror::ScanSlice() {
  Work& work = *work_;
  if (!work.scan_from.has_value() && std::exchange(work.wants_scan, false)) work.scan_from = instance_prefix_;
  if (!work.scan_from.has_value()) return;
  const std::string from = *std::move(work.scan_from);
  work.scan_from.reset();
  const std::string node_prefix = std::string(kNodePrefix) + ChildOf(path_, "");
  const bool in_registry = from.starts_with(instance_prefix_);
  if (in_registry && !path_.empty()) work.scan_from = node_prefix;
  size_t keys = 0;
  const auto visit = [&](std::string_view key) {
    if (++keys > kKeysPerSlice) {
      work.scan_from = std::string(key);
      return false;
    }
    if (std::optional<Name> name = NameOfKey(key)) work.taken.insert(*std::move(name));
    return true;
  };
  const auto scan = [&](storage::TableReader& tables) {
    tables.VisitKeysFrom(storage::Space::kSystem, in_registry ? instance_prefix_ : node_prefix, from, visit);
  };
  // Only the read of a value can fail.
  kernel_.ReadTables(member_, scan, /*wake=*/nullptr).IgnoreError();
}

bool ServiceMirror::Compare(const Name& name, size_t* bytes) {
  const server::CatalogInstancePtr stored =
      registry_.FindInstance(server::kDefaultNamespace, name.service, name.id);
  const std::string_view source = stored == nullptr ? std::string_view() : SourceNodeOf(stored->shown);
  if (path_.empty() && source.empty()) return true;
  if (path_.empty() && followed_.empty()) {
    followed_ = ParentOf(ParentOf(source));
    Warn("the leader does not mirror ZooKeeper's services", followed_,
         "new and changed instances are missed: set --zookeeper-services-path on every member");
  }
  const std::string path =
      path_.empty() ? std::string(source) : ChildOf(ChildOf(path_, name.service), name.id);
  absl::StatusOr<v1::Instance> wanted;
  const absl::Status read = kernel_.ReadTables(
      member_, [&](storage::TableReader& tables) { wanted = ReadServiceNode(tables, path, bytes); },
      work_->lifetime.Guard([this] { OnAwaited(); }));
  if (absl::IsUnavailable(read)) {
    ++work_->awaited;
    return false;
  }
  if (!read.ok()) {
    OnFailure(name, read);
    return true;
  }

  if (wanted.ok() && stored != nullptr && source.empty())
    wanted = absl::AlreadyExistsError("another API has registered an instance with this service and id");
  if (!wanted.ok() && !absl::IsNotFound(wanted.status())) {
    ++ignored_;
    Warn("a ZooKeeper node is not mirrored", path, std::string(wanted.status().message()));
  }
  if (!wanted.ok() && !source.empty()) {
    Deregister(name, stored->shown.generation());
  } else if (wanted.ok() && !path_.empty() && (stored == nullptr || !MatchesNode(*stored, *wanted))) {
    wanted->set_generation(stored == nullptr ? 0 : stored->shown.generation());
    Register(name, *std::move(wanted));
  }
  return true;
}

Caller ServiceMirror::CallerFor(const Name& name) const {
  const auto known = work_->sources.find(name);
  return member_.Because(known != work_->sources.end()
                             ? known->second
                             : WorkSource{.reason = internal::CommandSource::NODE_CHANGED});
}

void ServiceMirror::Register(const Name& name, v1::Instance instance) {
  v1::RegisterRequest request;
  *request.add_instances() = std::move(instance);
  request.set_if_unchanged(true);
  auto done = [this, name](const absl::StatusOr<v1::RegisterResponse>& response) {
    absl::Status status = response.status();
    if (status.ok())
      status = absl::Status(static_cast<absl::StatusCode>(response->results(0).code()),
                            response->results(0).error());
    if (status.ok()) ++changes_;
    if (!status.ok()) OnFailure(name, status);
    OnAwaited();
  };
  ++work_->awaited;
  registry_.Register(CallerFor(name), std::move(request), work_->lifetime.Guard(std::move(done)));
}

void ServiceMirror::Deregister(const Name& name, int64_t generation) {
  v1::DeregisterRequest request;
  v1::InstanceId& removal = *request.add_instances();
  removal.set_service(name.service);
  removal.set_id(name.id);
  removal.set_generation(generation);
  // An instance that was not found has changed meanwhile, and that change causes another comparison.
  auto done = [this, name](const absl::StatusOr<v1::DeregisterResponse>& response) {
    if (response.ok() && response->not_found().empty()) ++changes_;
    if (!response.ok()) OnFailure(name, response.status());
    OnAwaited();
  };
  ++work_->awaited;
  registry_.Deregister(CallerFor(name), std::move(request), work_->lifetime.Guard(std::move(done)));
}

void ServiceMirror::OnFailure(const Name& name, const absl::Status& status) {
  ++failures_;
  work_->failed.insert(name);
  Warn("the mirror cannot change an instance, and tries again",
       ChildOf(ChildOf(followed_, name.service), name.id), std::string(status.message()));
}

void ServiceMirror::Warn(std::string_view message, std::string_view path, std::string_view reason) {
  if (!warnings_.Allow(kernel_.loop().Now(), reason)) return;
  log_.Warn(message, {{"path", path}, {"reason", reason}, {"suppressed", warnings_.TakeSuppressed()}});
}

}  // namespace cairn::zookeeper
