// All instances of all services, decoded, as the records of the system space say: what discovery and watches
// are answered from. Every member keeps one from what it applies.
//
// Thread safety: none; the core loop's thread.
// Invariants:    after any changes up to revision R it shows the same instances as one rebuilt from the
//                records at R. Only `shown.mod_revision` can be higher, after a change of the instance's
//                host. Instances never change: a change puts another in its place, so that pointers held
//                beside it stay what they were.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_CATALOG_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_CATALOG_H_

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "common/names/limits.h"
#include "proto/cairn/v1/registry.pb.h"
#include "server/services/registry/host_state.h"
#include "server/services/registry/selector.h"
#include "storage/ports/types.h"

namespace cairn::server {

// A check that its owner reports.
struct CatalogTtlCheck {
  std::string id;
  int64_t lease = 0;  // 0: its TTL has run out
  cairn::v1::InstanceState reported = cairn::v1::INSTANCE_STATE_UNSPECIFIED;
};

struct CatalogInstance {
  cairn::v1::Instance shown;
  std::string encoded;  // `shown`, serialized
  // The instance before ShowToCallers(), or null if that equals `shown`. It has the headers and bodies of the
  // checks, and lacks the implied fields and the state of its host.
  std::shared_ptr<const cairn::v1::Instance> registered;
  std::shared_ptr<const cairn::v1::Instance> unedited;  // whole() without its edit; null if it has none
  int64_t lease = 0;                                    // 0: permanent
  cairn::v1::InstanceState reported = cairn::v1::INSTANCE_STATE_UNSPECIFIED;
  bool address_is_taken = false;  // A newer instance answers one of its checks.
  bool host_is_out = false;       // Its host is critical or in maintenance.
  bool has_host_mark = false;     // The store knows that (listing/host_marks.h).
  uint32_t put_off_s = 0;         // A hold has delayed its removal by this time.
  std::vector<CatalogTtlCheck> ttl_checks;
  int64_t registered_ms = 0;  // as in cairn.internal.InstanceRecord
  int64_t first_registered_ms = 0;
  // False only if the instance, its checks and its host pass, and it is neither held nor in maintenance.
  bool is_troubled = false;
  uint64_t tag_bits = 0;  // TagBitsOf() each of its tags

  const cairn::v1::Instance& whole() const { return registered != nullptr ? *registered : shown; }
  const cairn::v1::Instance& own() const { return unedited != nullptr ? *unedited : whole(); }
  storage::Revision mod_revision() const { return storage::Revision(shown.mod_revision()); }
};
using CatalogInstancePtr = std::shared_ptr<const CatalogInstance>;

// nullptr: the bytes are no record.
CatalogInstancePtr DecodeInstance(std::string_view record, storage::Revision mod_revision);

struct ServiceName {
  std::string name_space;
  std::string service;
  auto operator<=>(const ServiceName&) const = default;
};

// What became of one instance. One of the two is null when it came or went.
struct InstanceChanged {
  std::string id;
  CatalogInstancePtr before;
  CatalogInstancePtr after;
};

// One service, also for a while after its last instance has gone.
struct CatalogService {
  struct Removal {
    storage::Revision revision;
    std::string id;
  };
  // Instances that a selector selects, encoded one after the other as elements of field 2, which they are
  // both of a DiscoverResponse.
  struct Encoded {
    std::shared_ptr<const std::string> bytes;
    size_t count = 0;
  };

  ServiceName name;
  absl::btree_map<std::string, CatalogInstancePtr> instances;  // by id
  absl::btree_map<std::string, CatalogInstancePtr> troubled;   // those of them with `is_troubled`
  absl::btree_map<std::string, int> tags;                      // how often its instances have each
  size_t healthy = 0;
  size_t held = 0;                     // above 0: the service is degraded
  storage::Revision changed;           // the last change of any of its instances, removals included
  std::deque<Removal> removals;        // in order
  storage::Revision removals_since;    // all later ones stand in `removals`
  storage::Revision spelling_dropped;  // the last change of a forgotten service of this name in another case
  // Made when asked for; until the next change.
  absl::flat_hash_map<std::string, Encoded> encoded;  // by key of the selector
  mutable std::optional<storage::Revision> mod_revision;
  mutable std::string search_text;  // see instance_search.cc
};

class Catalog {
 public:
  Catalog() = default;
  Catalog(const Catalog&) = delete;
  Catalog& operator=(const Catalog&) = delete;

  // --- Changing ---
  // Empties it; what is put next is the state at `revision`. What changed before is not known any more.
  void BeginAt(storage::Revision revision);
  // A record at its last change. A key of another table is passed over.
  void Load(std::string_view key, std::string_view record, storage::Revision mod_revision);
  // The change of one key at `revision`, which must not go back: `record` is what was put; nullptr: it was
  // deleted. Answers the service that changed, nullptr for a key of another table or one that was not there.
  CatalogService* Apply(std::string_view key, const std::string_view* record, storage::Revision revision,
                        InstanceChanged* change);
  // Call it after Apply() has changed `service`. If that is the record of a node, it changes the node's
  // instances, and reports each one.
  using OnChange = std::function<void(CatalogService& service, InstanceChanged change)>;
  void FollowNode(const CatalogService& service, storage::Revision revision, const OnChange& on_change);
  // Everything up to `revision` has been applied.
  void Advance(storage::Revision revision) { revision_ = revision; }

  // --- Reading ---
  storage::Revision revision() const { return revision_; }
  size_t instances() const { return instances_; }
  size_t instances_in(cairn::v1::InstanceState state) const { return by_state_[state]; }
  size_t degraded_services() const { return degraded_; }
  size_t services() const { return services_.size() - empty_.size(); }

  // nullptr: it has no instances, and had none lately.
  CatalogService* Find(std::string_view name_space, std::string_view service);
  const CatalogService* Find(std::string_view name_space, std::string_view service) const;
  const CatalogInstance* FindInstance(std::string_view name_space, std::string_view service,
                                      std::string_view id) const;
  // The services whose names differ from this one at most in the case of ASCII letters, by name.
  using ServiceList = absl::InlinedVector<CatalogService*, 1>;
  ServiceList Spellings(std::string_view name_space, std::string_view service) const;
  // In order of namespace and service, from the first that is not less than (name_space, service), until
  // `visit` answers false. Services without instances are passed over.
  void VisitServices(std::string_view name_space, std::string_view service,
                     const std::function<bool(const CatalogService&)>& visit) const;

  // The instances of the namespace that are on the node (NodeNameOf), by service and id, until `visit`
  // answers false. An empty namespace stands for all instances whose HostOf() is the node.
  void VisitNode(std::string_view name_space, std::string_view node,
                 const std::function<bool(const cairn::v1::Instance&)>& visit) const;

  // See InstanceSource::VisitByNode.
  void VisitByNode(std::string_view name_space, const std::function<bool(std::string_view node)>& wants,
                   const std::function<bool(std::string_view node, const cairn::v1::Instance&)>& visit) const;

  // The greatest of its instances. Unlike `changed`, which knows of removals that this member has seen, it is
  // the same at every member.
  static storage::Revision ModRevisionOf(const CatalogService& service);
  // The selected instances, encoded; made once until the service changes.
  CatalogService::Encoded EncodedOf(CatalogService& service, const InstanceSelector& selector);

  // The revision of the last change of a service (or at most a later one, never an earlier one), of any
  // service of a namespace (`service` empty), of any (both empty). At least 1; never goes back.
  storage::Revision ChangedAt(std::string_view name_space, std::string_view service) const;
  // The same for all Spellings() of one service.
  storage::Revision AnySpellingChangedAt(std::string_view name_space, std::string_view service) const;

  // See Registry::ServicesChangedAfter.
  std::optional<std::vector<std::string>> ServicesChangedAfter(std::string_view name_space,
                                                               storage::Revision after) const;
  // Whether the differences of the service between `revision` and now are known (nullptr: a service it does
  // not have).
  bool KnowsSince(const CatalogService* service, storage::Revision revision) const {
    return revision >= (service == nullptr ? unknown_since_ : service->removals_since);
  }

 private:
  CatalogService& ServiceOf(std::string_view name_space, std::string_view service);
  // Null if the instance's host passes.
  const HostTrouble* TroubleOfHost(const cairn::v1::Instance& instance) const;
  // Adds or replaces an instance, and shows the state of its host.
  InstanceChanged Put(CatalogService& service, std::string_view id, CatalogInstancePtr instance);
  void Count(const CatalogInstance& instance, CatalogService& service, int by);
  // Updates the indexes of nodes, tags and troubled instances.
  void Index(CatalogService& service, const InstanceChanged& change);
  void NoteChange(CatalogService& service, storage::Revision revision);
  void NoteRemoval(CatalogService& service, storage::Revision revision, const std::string& id);
  // The oldest that the service remembers.
  void ForgetRemoval(CatalogService& service);
  void NoteEmpty(CatalogService& service);
  void DropEmpty();

  storage::Revision revision_{1};
  absl::btree_map<ServiceName, std::unique_ptr<CatalogService>> services_;
  absl::flat_hash_map<std::string, CatalogService*> by_key_;     // namespace NUL service
  absl::flat_hash_map<std::string, ServiceList> by_folded_key_;  // the same, with the service in lower case
  // By namespace NUL node, and then by service NUL id.
  absl::btree_map<std::string, absl::btree_map<std::string, const CatalogInstance*>> nodes_;
  absl::flat_hash_map<std::string, HostTrouble> troubled_nodes_;
  absl::btree_map<std::string, size_t> hosted_;  // by namespace: the instances that have a HostOf()
  absl::btree_map<std::string, storage::Revision> namespaces_changed_;
  storage::Revision changed_{1};
  // What began when the catalog did, and services that were forgotten since: nothing is known of changes up
  // to here.
  storage::Revision unknown_since_{1};
  std::list<CatalogService*> empty_;  // the one that has been so for longest first
  // Those that remember removals, by the revision of the oldest.
  absl::btree_set<std::pair<storage::Revision, CatalogService*>> by_oldest_removal_;
  // The services that have changed since BeginAt(), by their last change.
  absl::btree_set<std::pair<storage::Revision, const CatalogService*>> by_change_;
  size_t removals_ = 0;  // that are remembered
  size_t instances_ = 0;
  size_t degraded_ = 0;
  std::array<size_t, cairn::v1::InstanceState_ARRAYSIZE> by_state_{};
};

// Appends `bytes` as a length-delimited field `number` (below 16).
void AppendField(int number, std::string_view bytes, std::string* out);
size_t FieldBytes(size_t bytes);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_CATALOG_H_
