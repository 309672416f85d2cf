// The merged grants of some roles.
//
// These rules decide what Apply writes, so a change needs a feature level (docs/internals/hacking.md).
//
// Thread safety: a value type.
#ifndef CAIRN_STORAGE_AUTH_GRANT_SET_H_
#define CAIRN_STORAGE_AUTH_GRANT_SET_H_

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "proto/internal/auth.pb.h"

namespace cairn::storage {

// True if the grant's right and names fit together.
bool IsValidGrant(const internal::GrantRecord& grant);

class GrantSet {
 public:
  GrantSet();

  void Add(const internal::GrantRecord& grant);

  // `name` is only for services. A node's path is a `name_space`. The cluster's rights have neither.
  bool Allows(internal::Right right, std::string_view name_space, std::string_view name) const;
  // True if any grant gives the right.
  bool HasAny(internal::Right right) const { return (all_rights_ >> right & 1) != 0; }
  // True if a grant gives the right on a node below `path` of ZooKeeper's tree. It looks at every grant.
  bool HasAnyBelow(internal::Right right, std::string_view path) const;
  // True if this set gives `right` wherever `other` does.
  bool Includes(const GrantSet& other, internal::Right right) const;

  // No other set of this process has this number, and it is never 0.
  uint64_t id() const { return id_; }

 private:
  using Rights = absl::flat_hash_map<std::string, uint32_t>;  // one bit for each right, by subject

  uint32_t RightsByPrefix(std::string_view subject) const;
  uint32_t RightsOn(const std::string& subject) const;

  uint64_t id_;
  uint32_t all_rights_ = 0;
  Rights exact_;
  Rights prefixes_;
  std::set<size_t> prefix_sizes_;
};

}  // namespace cairn::storage

#endif  // CAIRN_STORAGE_AUTH_GRANT_SET_H_
