// Finds the protections that a change of a namespace must pass: those of the namespace itself, and those of
// all namespaces that get its values as children or through Spring's API.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_PROTECTION_COVERAGE_H_
#define CAIRN_SERVER_SERVICES_CONFIG_PROTECTION_COVERAGE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "server/services/config/catalog.h"

namespace cairn::server {

struct Cover {
  enum class Path : uint8_t {
    kScope,   // The namespace is in the protection's scope.
    kSpring,  // Spring merges it into the configurations of that scope.
    kChild,   // `child` inherits from it.
  };
  const v1::ConfigProtection* protection = nullptr;  // valid until the catalog changes
  Path path = Path::kScope;
  std::string child = {};
};

// INVALID_ARGUMENT unless it is a namespace, or its first one or two parts.
absl::Status CheckProtectionScope(const std::string& scope);
bool IsInProtectionScope(std::string_view scope, std::string_view name);

// True for a namespace without a release whose first one can reach no client of an existing namespace.
bool IsUnreadAndNew(const ConfigCatalog& catalog, const std::string& name);
// True if Spring would merge a release of another namespace into this one's configuration.
bool HasSharedSpringSource(const ConfigCatalog& catalog, const std::string& name);

class Coverage {
 public:
  // Both are borrowed.
  Coverage(const ConfigCatalog& catalog, Releases& releases) : catalog_(catalog), releases_(releases) {}

  // Returns each protection once. Those that have the namespace in their scope come first.
  std::vector<Cover> ProtectionsOf(const std::string& name);
  // Returns the namespaces that only `after` follows, directly or not. No protection of the child has judged
  // their past. The pointers are valid until the catalog changes.
  std::vector<const ConfigNamespace*> NewlyFollowed(const std::vector<v1::ConfigParent>& before,
                                                    const std::vector<v1::ConfigParent>& after) const;
  bool HasChangedSince(const ConfigNamespace& name_space, int64_t revision) const;

  // True if a namespace under the protection inherited from that release just before `revision`. False also
  // if the histories no longer show it.
  bool WasInherited(const ReleaseName& release, const v1::ConfigProtection& protection,
                    int64_t revision) const;

 private:
  std::set<std::string> FollowedAncestors(std::vector<v1::ConfigParent> parents) const;
  std::vector<Cover> CoversByName(const std::string& name) const;
  void UpdateIndex();
  void IndexParentsOf(const ConfigNamespace& child);

  const ConfigCatalog& catalog_;
  Releases& releases_;
  // For each ancestor of a protected namespace: the protections' scopes, each with one such descendant.
  std::map<std::string, std::map<std::string, std::string>> inherited_;
  // How much of ConfigCatalog::inheritance() the index has.
  uint64_t indexed_epoch_ = 0;
  size_t indexed_children_ = 0;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_PROTECTION_COVERAGE_H_
