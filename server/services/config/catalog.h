// What every member knows of all namespaces without looking into the store: heads, drafts, reports of
// rollouts. And which releases make up what a client is to have.
//
// Thread safety: none; the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_CATALOG_H_
#define CAIRN_SERVER_SERVICES_CONFIG_CATALOG_H_

#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_set.h"
#include "absl/functional/function_ref.h"
#include "proto/internal/config.pb.h"
#include "server/services/config/fetcher_sum.h"
#include "server/services/config/releases.h"
#include "server/services/config/rollout_client.h"
#include "storage/ports/types.h"
#include "storage/tables/config/config_keys.h"
#include "storage/tables/config/deletion.h"
#include "storage/tables/config/rollout_sum.h"

namespace cairn::server {

struct ConfigNamespace {
  std::string name;
  bool has_head = false;  // false: only between the records of one revision
  internal::ConfigHead head;
  storage::Revision mod_revision;
  // Of a rollout that runs; null: there is none.
  std::shared_ptr<const RolloutSelection> selection;
  cairn::v1::RolloutGuard guard;
  uint32_t bake_s = 0, deadline_s = 0;
  bool repair = false, requires_restart = false;
  // False if a limit of the user replaces those rules.
  bool judges_crashes = false, judges_health = false;
  internal::ConfigCanaries canaries;
  storage::Revision canaries_revision;
  absl::flat_hash_set<uint64_t> canary_names, hashed_groups;  // as in `canaries`

  struct Draft {
    internal::ConfigDraftRecord record;
    storage::Revision mod_revision;
  };
  std::map<std::string, Draft, std::less<>> drafts;
  std::map<uint64_t, internal::ConfigTotals> totals;  // by member; 0: the guard's clock

  // Clients see it. Of a deleted one the numbers go on, and nothing else.
  bool exists() const { return has_head && (!storage::IsTombstone(head) || !drafts.empty()); }
  bool rolling_out() const { return head.rollout().state() == cairn::v1::ROLLOUT_STATE_RUNNING; }
  // True if its rollout should advance by itself, is not paused, and cannot advance at present.
  bool RolloutWaits() const {
    const cairn::v1::RolloutWait wait = RolloutProgress().wait();
    return rolling_out() && wait != cairn::v1::ROLLOUT_WAIT_UNSPECIFIED &&
           wait != cairn::v1::ROLLOUT_WAIT_PAUSED;
  }
  // Adds up the totals of the rollout that runs.
  storage::RolloutSum RolloutTotals() const;
  FetcherSum Fetchers() const;
  // Empty until the leader has noted something.
  const internal::ConfigRolloutProgress& RolloutProgress() const;
  void TakePlan(const cairn::v1::RolloutPlan& plan);
  // The time by which the rules tell lasting runs from short ones.
  uint32_t span_s() const { return bake_s > 0 ? bake_s : 60; }
  bool HasNamedStep() const { return !guard.names_canaries() || canaries.steps() > head.rollout().step(); }
  bool UsesHash(uint64_t group) const { return canaries.hashes_all() || hashed_groups.contains(group); }
  // True if the rollout selects this client of `followed`, which is this namespace or a child.
  bool Selects(const std::string& followed, const ConfigIdentity& client) const;
};

// The releases that make up a configuration: the namespace's own, then its ancestors', nearest first.
struct ConfigChain {
  std::vector<ReleaseName> releases;  // the first may have number 0: there is none
  storage::Revision changed;          // since when it is so
  // A release that is among them because its namespace's rollout selects the client.
  struct Given {
    int64_t rollout = 0;
    ReleaseName target;
  };
  std::vector<Given> given;
  std::vector<Given> not_given;  // These rollouts could reach the client, but do not select it.
  bool selected_here = false;    // by the rollout of the namespace itself

  // "tenant/environment/application@number,…".
  std::string Version() const;
  // Nullopt: it is no such text.
  static std::optional<std::vector<ReleaseName>> ParseVersion(std::string_view version);
};

// A release that is not published yet.
struct PlannedRelease {
  static constexpr uint64_t kNumber = std::numeric_limits<uint64_t>::max();
  const std::string& name_space;
  const std::vector<v1::ConfigParent>& parents;
};

class ConfigCatalog {
 public:
  // `releases` is borrowed.
  explicit ConfigCatalog(Releases& releases) : releases_(releases) {}

  void BeginAt(storage::Revision revision);
  // A record under storage::kConfigInMemory; `value` nullptr: it is gone.
  void Apply(std::string_view key, const std::string_view* value, storage::Revision revision);
  void Advance(storage::Revision revision) { revision_ = revision; }
  // Namespaces whose heads have changed since this was last called.
  std::set<std::string> TakeChanged();

  storage::Revision revision() const { return revision_; }
  // nullptr: there is none (any more). Valid until the next call of Apply.
  const ConfigNamespace* Find(std::string_view name) const;
  // Returns null unless that rollout runs.
  const ConfigNamespace* FindRollout(std::string_view name, int64_t id) const;
  // Also of a namespace that is deleted, whose numbers go on; empty: it never was.
  internal::ConfigHead HeadOf(std::string_view name) const;
  // Also those that do not exist (any more), unless only a tombstone is left of them.
  const std::map<std::string, ConfigNamespace, std::less<>>& namespaces() const { return namespaces_; }
  // A deleted namespace leaves its head for good, so it is kept small, and apart from the others.
  struct Tombstone {
    std::string head;  // serialized
    storage::Revision mod_revision;
  };
  using Tombstones = std::map<std::string, Tombstone, std::less<>>;
  const Tombstones& tombstones() const { return tombstones_; }
  // Namespaces of which a deletion has left something over.
  const std::set<std::string, std::less<>>& leftovers() const { return leftovers_; }
  // These cover the namespaces that exist.
  struct Indexes {
    size_t count = 0;
    std::set<std::string_view> rolling_out, aborted;  // by the state of their last rollout
    absl::btree_set<std::pair<int64_t, std::string_view>>
        newest;  // those with a release, by -changed_revision
  };
  const Indexes& indexes() const { return indexes_; }
  // While the epoch stays, the protections and all parents stay as they are. Only new namespaces may have got
  // parents.
  struct Inheritance {
    uint64_t epoch = 0;
    std::vector<std::string> new_children;
  };
  const Inheritance& inheritance() const { return inheritance_; }
  // Those that have it for a parent.
  std::vector<std::string> ChildrenOf(const std::string& name) const;
  // As WatchConfigResponse.unknown_namespace.
  bool IsUnknown(std::string_view name) const;
  // True if it had a release, and has had none since its deletion.
  bool IsDeleted(std::string_view name) const;

  // By scope.
  const std::map<std::string, v1::ConfigProtection, std::less<>>& protections() const { return protections_; }
  // As storage::ConfigTables::ProtectionsRevision().
  storage::Revision protections_revision() const { return protections_revision_; }
  const internal::ConfigEmergencies& emergencies() const { return emergencies_; }
  const internal::ConfigCommits& commits() const { return commits_; }
  const std::map<std::string, v1::FolderRights>& folder_rights() const { return folder_rights_; }

  ConfigChain ChainFor(const std::string& name, const ConfigIdentity& client) const;
  // Returns the releases of a chain. `choose` names the release of each namespace that no pin fixes, except
  // for the namespace of `planned`.
  std::vector<ReleaseName> Resolve(const std::string& name,
                                   absl::FunctionRef<uint64_t(const ConfigNamespace&)> choose,
                                   const PlannedRelease* planned = nullptr) const;
  // All namespaces that can have a part in it, for whatever client.
  std::set<std::string> AncestryOf(const std::string& name) const;
  // The releases that clients get through a pin, by namespace and number.
  std::map<std::pair<std::string, uint64_t>, Releases::RecordPtr> PinnedReleases() const;

 private:
  const ConfigNamespace* FindHead(std::string_view name) const;
  void PutHead(ConfigNamespace* name_space, std::string_view value, storage::Revision revision);
  void Index(const ConfigNamespace& name_space, bool add);
  void NoteParents(const ConfigNamespace& name_space, bool add);
  void NoteInheritance(const ConfigNamespace& name_space, const internal::ConfigHead& next);
  void BeginEpoch() { inheritance_ = {inheritance_.epoch + 1, {}}; }
  // Returns false if the record belongs to a ConfigNamespace.
  bool ApplyOutsideNamespaces(const storage::ConfigKey& key, const std::string_view* value,
                              storage::Revision revision);

  Releases& releases_;
  storage::Revision revision_;
  std::map<std::string, ConfigNamespace, std::less<>> namespaces_;
  Tombstones tombstones_;
  std::map<std::string, std::multiset<std::string>> children_;
  std::set<std::string> changed_;
  Indexes indexes_;
  Inheritance inheritance_;
  std::set<std::string, std::less<>> leftovers_;
  std::map<std::string, v1::ConfigProtection, std::less<>> protections_;
  storage::Revision protections_revision_;
  internal::ConfigEmergencies emergencies_;
  internal::ConfigCommits commits_;
  std::map<std::string, v1::FolderRights> folder_rights_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_CATALOG_H_
