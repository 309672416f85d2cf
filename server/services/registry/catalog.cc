#include "server/services/registry/catalog.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/absl_view.h"
#include "common/check.h"
#include "common/instance/conventions.h"
#include "common/names/checks.h"
#include "proto/internal/registry.pb.h"
#include "server/services/registry/instance_edit.h"
#include "server/services/registry/registry.h"
#include "storage/mvcc/wire.h"
#include "storage/tables/registry/instance_record.h"

namespace cairn::server {

using storage::Revision;

namespace {

constexpr int kInstancesField = cairn::v1::DiscoverResponse::kInstancesFieldNumber;
// Selectors whose answers are kept for one service.
constexpr size_t kEncodedKept = 32;

std::string KeyOf(std::string_view name_space, std::string_view service) {
  std::string key;
  key.reserve(name_space.size() + 1 + service.size());
  key.append(name_space).push_back('\0');
  key.append(service);
  return key;
}

std::string FoldedKeyOf(std::string_view name_space, std::string_view service) {
  return KeyOf(name_space, absl::AsciiStrToLower(ToAbsl(service)));
}

bool IsTroubled(const CatalogInstance& instance) {
  const auto passes = [](const auto& one) { return one.state() == v1::INSTANCE_STATE_PASSING; };
  const v1::Instance& whole = instance.whole();
  return !passes(instance.shown) || !passes(whole) || whole.held() ||
         !std::ranges::all_of(whole.check_status(), passes) ||
         (whole.namespace_() == kConsulNodes && TroubleOfNode(whole).has_value());
}

void ShowWithHost(const HostTrouble* host, Revision mod_revision, CatalogInstance* instance) {
  if (instance->registered == nullptr) {
    instance->registered = std::make_shared<const cairn::v1::Instance>(instance->shown);
  } else {
    instance->shown = *instance->registered;
  }
  instance->shown.set_mod_revision(mod_revision.value());
  instance->host_is_out = host != nullptr && host->state == cairn::v1::INSTANCE_STATE_CRITICAL;
  ShowToCallers(host, &instance->shown);
  instance->is_troubled = IsTroubled(*instance);
  instance->encoded = instance->shown.SerializeAsString();
}

CatalogInstancePtr CopyWithHost(const CatalogInstance& instance, const HostTrouble* host,
                                Revision mod_revision) {
  auto copy = std::make_shared<CatalogInstance>(instance);
  ShowWithHost(host, mod_revision, copy.get());
  return copy;
}

}  // namespace

void AppendField(int number, std::string_view bytes, std::string* out) {
  out->push_back(static_cast<char>(number << 3 | 2));
  size_t size = bytes.size();
  for (; size >= 0x80; size >>= 7) out->push_back(static_cast<char>(size | 0x80));
  out->push_back(static_cast<char>(size));
  out->append(bytes);
}

size_t FieldBytes(size_t bytes) { return 1 + static_cast<size_t>(storage::VarintSize(bytes)) + bytes; }

CatalogInstancePtr DecodeInstance(std::string_view bytes, Revision mod_revision) {
  internal::InstanceRecord record;
  if (!record.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return nullptr;
  auto instance = std::make_shared<CatalogInstance>();
  instance->encoded = storage::EncodeInstance(record, mod_revision);
  if (!instance->shown.ParseFromString(instance->encoded)) return nullptr;
  if (record.expiry_kept_back() && !record.expired() && !storage::IsDecidedByHand(record)) {
    instance->shown.set_note("its TTL flaps, so its recovery waits for up to a minute");
    instance->encoded = instance->shown.SerializeAsString();
  }
  if (record.overrides().has_edit()) {
    internal::EditedFields fields;
    if (!fields.ParseFromString(record.overrides().edited_fields())) return nullptr;
    instance->unedited = std::make_shared<const cairn::v1::Instance>(instance->shown);
    ShowEditedFields(fields, &instance->shown);
    instance->encoded = instance->shown.SerializeAsString();
  }
  if (HasSecrets(instance->shown) || !meaning::ImpliedFields(instance->shown).empty())
    ShowWithHost(nullptr, mod_revision, instance.get());
  instance->is_troubled = IsTroubled(*instance);
  for (const std::string& tag : instance->shown.tags()) instance->tag_bits |= TagBitsOf(tag);
  instance->lease = record.lease();
  instance->reported = record.reported();
  instance->has_host_mark = record.host_is_out();
  instance->put_off_s = record.put_off_s();
  instance->registered_ms = record.registered_ms();
  instance->first_registered_ms = record.first_registered_ms();
  for (const internal::CheckRecord& check : record.checks()) {
    if (check.address_taken()) instance->address_is_taken = true;
    if (check.ttl_s() != 0) instance->ttl_checks.push_back({check.id(), check.lease(), check.state()});
  }
  return instance;
}

void Catalog::BeginAt(Revision revision) {
  // Those who wait for changes must not see an earlier revision than before, also where the last change was
  // the removal of a record that nothing tells of any more.
  const Revision since = std::max(revision, changed_);
  services_.clear();
  by_key_.clear();
  by_folded_key_.clear();
  nodes_.clear();
  troubled_nodes_.clear();
  hosted_.clear();
  empty_.clear();
  by_oldest_removal_.clear();
  by_change_.clear();
  removals_ = 0;
  namespaces_changed_.clear();
  revision_ = revision;
  changed_ = unknown_since_ = since;
  instances_ = 0;
  degraded_ = 0;
  by_state_ = {};
}

void Catalog::Load(std::string_view key, std::string_view record, Revision mod_revision) {
  storage::InstanceName name;
  if (!storage::ParseInstanceKey(key, &name)) return;
  CatalogInstancePtr instance = DecodeInstance(record, mod_revision);
  CAIRN_CHECK(instance != nullptr) << "a stored record of an instance does not parse";
  CatalogService& service = ServiceOf(name.name_space, name.service);
  Put(service, name.id, std::move(instance));
  FollowNode(service, mod_revision, nullptr);
}

InstanceChanged Catalog::Put(CatalogService& service, std::string_view id, CatalogInstancePtr instance) {
  if (const HostTrouble* host = TroubleOfHost(instance->shown))
    instance = CopyWithHost(*instance, host, instance->mod_revision());
  Count(*instance, service, 1);
  CatalogInstancePtr& place = service.instances[std::string(id)];
  if (place != nullptr) Count(*place, service, -1);
  InstanceChanged change{std::string(id), std::exchange(place, instance), std::move(instance)};
  Index(service, change);
  return change;
}

// Without `on_change`, the catalog is being loaded.
void Catalog::FollowNode(const CatalogService& service, Revision revision, const OnChange& on_change) {
  if (service.name.name_space != kConsulNodes) return;
  const std::string& node = service.name.service;
  const std::optional<HostTrouble> trouble =
      service.instances.empty() ? std::nullopt : TroubleOfNode(service.instances.begin()->second->shown);
  const auto known = troubled_nodes_.find(node);
  if (known == troubled_nodes_.end() ? !trouble.has_value() : trouble == known->second) return;
  troubled_nodes_.erase(node);
  if (trouble.has_value()) troubled_nodes_.emplace(node, *trouble);
  std::vector<const cairn::v1::Instance*> hosted;
  VisitNode("", node, [&hosted](const cairn::v1::Instance& instance) {
    hosted.push_back(&instance);
    return true;
  });
  for (const cairn::v1::Instance* one : hosted) {
    CatalogService& of = *Find(one->namespace_(), one->service());
    const CatalogInstance& before = *of.instances.at(one->id());
    InstanceChanged change =
        Put(of, one->id(), CopyWithHost(before, nullptr, std::max(revision, before.mod_revision())));
    if (on_change == nullptr) continue;
    NoteChange(of, revision);
    on_change(of, std::move(change));
  }
}

const HostTrouble* Catalog::TroubleOfHost(const cairn::v1::Instance& instance) const {
  if (troubled_nodes_.empty()) return nullptr;
  const auto found = troubled_nodes_.find(ToAbsl(HostOf(instance)));
  return found == troubled_nodes_.end() ? nullptr : &found->second;
}

CatalogService* Catalog::Apply(std::string_view key, const std::string_view* record, Revision revision,
                               InstanceChanged* change) {
  storage::InstanceName name;
  if (!storage::ParseInstanceKey(key, &name)) return nullptr;
  CatalogService* service = Find(name.name_space, name.service);
  if (record == nullptr) {
    if (service == nullptr) return nullptr;
    const auto found = service->instances.find(ToAbsl(name.id));
    if (found == service->instances.end()) return nullptr;
    *change = {found->first, std::move(found->second), nullptr};
    service->instances.erase(found);
    Count(*change->before, *service, -1);
    Index(*service, *change);
    NoteRemoval(*service, revision, change->id);
  } else {
    CatalogInstancePtr instance = DecodeInstance(*record, revision);
    CAIRN_CHECK(instance != nullptr) << "a record of an instance that was applied does not parse";
    const bool is_new = service == nullptr;
    if (is_new) service = &ServiceOf(name.name_space, name.service);
    if (!is_new && service->instances.empty()) std::erase(empty_, service);
    *change = Put(*service, name.id, std::move(instance));
  }
  NoteChange(*service, revision);
  if (service->instances.empty()) NoteEmpty(*service);
  return service;
}

CatalogService* Catalog::Find(std::string_view name_space, std::string_view service) {
  const auto found = by_key_.find(KeyOf(name_space, service));
  return found == by_key_.end() ? nullptr : found->second;
}

const CatalogService* Catalog::Find(std::string_view name_space, std::string_view service) const {
  return const_cast<Catalog*>(this)->Find(name_space, service);
}

const CatalogInstance* Catalog::FindInstance(std::string_view name_space, std::string_view service,
                                             std::string_view id) const {
  const CatalogService* found = Find(name_space, service);
  if (found == nullptr) return nullptr;
  const auto instance = found->instances.find(ToAbsl(id));
  return instance == found->instances.end() ? nullptr : instance->second.get();
}

Catalog::ServiceList Catalog::Spellings(std::string_view name_space, std::string_view service) const {
  const auto found = by_folded_key_.find(FoldedKeyOf(name_space, service));
  return found == by_folded_key_.end() ? ServiceList() : found->second;
}

void Catalog::VisitServices(std::string_view name_space, std::string_view service,
                            const std::function<bool(const CatalogService&)>& visit) const {
  auto next = services_.lower_bound(ServiceName{std::string(name_space), std::string(service)});
  for (; next != services_.end(); ++next) {
    if (!next->second->instances.empty() && !visit(*next->second)) return;
  }
}

void Catalog::VisitNode(std::string_view name_space, std::string_view node,
                        const std::function<bool(const cairn::v1::Instance&)>& visit) const {
  if (name_space.empty()) {
    bool goes_on = true;
    for (auto at = hosted_.begin(); goes_on && at != hosted_.end(); ++at) {
      VisitNode(at->first, node, [&](const cairn::v1::Instance& instance) {
        goes_on = HostOf(instance) != node || visit(instance);
        return goes_on;
      });
    }
    return;
  }
  const auto found = nodes_.find(KeyOf(name_space, node));
  if (found == nodes_.end()) return;
  for (const auto& [name, instance] : found->second) {
    if (!visit(instance->whole())) return;
  }
}

void Catalog::VisitByNode(
    std::string_view name_space, const std::function<bool(std::string_view node)>& wants,
    const std::function<bool(std::string_view node, const cairn::v1::Instance&)>& visit) const {
  const std::string prefix = KeyOf(name_space, "");
  for (auto at = nodes_.lower_bound(prefix); at != nodes_.end() && at->first.starts_with(prefix); ++at) {
    const std::string_view node = std::string_view(at->first).substr(prefix.size());
    if (!wants(node)) continue;
    for (const auto& [name, instance] : at->second) {
      if (!visit(node, instance->whole())) break;
    }
  }
}

Revision Catalog::ModRevisionOf(const CatalogService& service) {
  if (service.mod_revision.has_value()) return *service.mod_revision;
  Revision greatest;
  for (const auto& [id, instance] : service.instances)
    greatest = std::max(greatest, instance->mod_revision());
  return service.mod_revision.emplace(greatest);
}

CatalogService::Encoded Catalog::EncodedOf(CatalogService& service, const InstanceSelector& selector) {
  const auto kept = service.encoded.find(selector.key());
  if (kept != service.encoded.end()) return kept->second;
  CatalogService::Encoded encoded;
  auto bytes = std::make_shared<std::string>();
  for (const auto& [id, instance] : service.instances) {
    if (!selector.Matches(instance->shown)) continue;
    AppendField(kInstancesField, instance->encoded, bytes.get());
    ++encoded.count;
  }
  encoded.bytes = std::move(bytes);
  if (service.encoded.size() >= kEncodedKept) service.encoded.clear();
  service.encoded.emplace(selector.key(), encoded);
  return encoded;
}

Revision Catalog::ChangedAt(std::string_view name_space, std::string_view service) const {
  if (name_space.empty()) return changed_;
  if (service.empty()) {
    const auto found = namespaces_changed_.find(ToAbsl(name_space));
    return found == namespaces_changed_.end() ? unknown_since_ : std::max(found->second, unknown_since_);
  }
  const CatalogService* found = Find(name_space, service);
  return found == nullptr ? unknown_since_ : found->changed;
}

Revision Catalog::AnySpellingChangedAt(std::string_view name_space, std::string_view service) const {
  const ServiceList spellings = Spellings(name_space, service);
  Revision changed = spellings.empty() ? unknown_since_ : Revision();
  for (const CatalogService* one : spellings)
    changed = std::max({changed, one->changed, one->spelling_dropped});
  return changed;
}

std::optional<std::vector<std::string>> Catalog::ServicesChangedAfter(std::string_view name_space,
                                                                      Revision after) const {
  if (after < unknown_since_) return std::nullopt;
  std::vector<std::string> names;
  for (auto at = by_change_.rbegin(); at != by_change_.rend() && at->first > after; ++at) {
    if (at->second->name.name_space == name_space) names.push_back(at->second->name.service);
  }
  return names;
}

CatalogService& Catalog::ServiceOf(std::string_view name_space, std::string_view service) {
  std::string key = KeyOf(name_space, service);
  CatalogService*& known = by_key_[key];
  if (known == nullptr) {
    auto added = std::make_unique<CatalogService>();
    known = added.get();
    known->name = {std::string(name_space), std::string(service)};
    known->changed = known->removals_since = unknown_since_;
    services_.emplace(known->name, std::move(added));
    ServiceList& spellings = by_folded_key_[FoldedKeyOf(name_space, service)];
    spellings.insert(std::ranges::upper_bound(spellings, known->name, {}, &CatalogService::name), known);
  }
  return *known;
}

void Catalog::Count(const CatalogInstance& instance, CatalogService& service, int by) {
  const cairn::v1::InstanceState state = instance.shown.state();
  instances_ += by;
  by_state_[state] += by;
  if (!HostOf(instance.shown).empty()) {
    size_t& hosted = hosted_[service.name.name_space];
    hosted += by;
    if (hosted == 0) hosted_.erase(service.name.name_space);
  }
  if (IsHealthy(state)) service.healthy += by;
  if (!instance.shown.held()) return;
  const bool was_degraded = service.held > 0;
  service.held += by;
  degraded_ += static_cast<size_t>(service.held > 0) - static_cast<size_t>(was_degraded);
}

void Catalog::Index(CatalogService& service, const InstanceChanged& change) {
  const auto& [id, before, after] = change;
  const std::string name = KeyOf(service.name.service, id);
  if (before != nullptr && (after == nullptr || NodeNameOf(before->shown) != NodeNameOf(after->shown))) {
    const auto node = nodes_.find(KeyOf(service.name.name_space, NodeNameOf(before->shown)));
    node->second.erase(name);
    if (node->second.empty()) nodes_.erase(node);
  }
  if (before != nullptr && before->is_troubled) service.troubled.erase(id);
  if (after != nullptr) {
    nodes_[KeyOf(service.name.name_space, NodeNameOf(after->shown))][name] = after.get();
    if (after->is_troubled) service.troubled[id] = after;
    for (const std::string& tag : after->shown.tags()) ++service.tags[tag];
  }
  if (before == nullptr) return;
  for (const std::string& tag : before->shown.tags()) {
    if (const auto counted = service.tags.find(tag); --counted->second == 0) service.tags.erase(counted);
  }
}

void Catalog::NoteChange(CatalogService& service, Revision revision) {
  service.encoded.clear();
  service.mod_revision.reset();
  std::string().swap(service.search_text);
  by_change_.erase({service.changed, &service});
  by_change_.emplace(revision, &service);
  service.changed = revision;
  namespaces_changed_[service.name.name_space] = revision;
  changed_ = revision;
}

void Catalog::NoteRemoval(CatalogService& service, Revision revision, const std::string& id) {
  if (service.removals.empty()) by_oldest_removal_.emplace(revision, &service);
  service.removals.push_back({revision, id});
  ++removals_;
  if (service.removals.size() > registry_limits::kRemovalsKept) ForgetRemoval(service);
  if (removals_ > registry_limits::kAllRemovalsKept) ForgetRemoval(*by_oldest_removal_.begin()->second);
}

void Catalog::ForgetRemoval(CatalogService& service) {
  const Revision oldest = service.removals.front().revision;
  by_oldest_removal_.erase({oldest, &service});
  service.removals_since = oldest;
  service.removals.pop_front();
  --removals_;
  if (!service.removals.empty()) by_oldest_removal_.emplace(service.removals.front().revision, &service);
}

void Catalog::NoteEmpty(CatalogService& service) {
  empty_.push_back(&service);
  if (empty_.size() > registry_limits::kEmptyServicesKept) DropEmpty();
}

void Catalog::DropEmpty() {
  CatalogService* oldest = empty_.front();
  empty_.pop_front();
  // It was the first to become empty, so no service forgotten before changed later.
  unknown_since_ = std::max(unknown_since_, oldest->changed);
  while (!oldest->removals.empty()) ForgetRemoval(*oldest);
  by_change_.erase({oldest->changed, oldest});
  by_key_.erase(KeyOf(oldest->name.name_space, oldest->name.service));
  const ServiceName name = oldest->name;
  const auto spellings = by_folded_key_.find(FoldedKeyOf(name.name_space, name.service));
  spellings->second.erase(std::ranges::find(spellings->second, oldest));
  for (CatalogService* other : spellings->second) other->spelling_dropped = oldest->changed;
  if (spellings->second.empty()) by_folded_key_.erase(spellings);
  services_.erase(name);
  const auto next = services_.lower_bound(ServiceName{name.name_space, {}});
  if (next == services_.end() || next->first.name_space != name.name_space) {
    namespaces_changed_.erase(name.name_space);
  }
}

}  // namespace cairn::server
