// Decides whether an item without the field `secret` is stored as a secret. docs/secrets.md has the rule.
//
// The answers are only as new as the catalog. A caller catches up first, because a value that reaches the log
// in clear stays there even if its command fails.
//
// Thread safety: the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SECRET_MARKS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SECRET_MARKS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "server/services/config/catalog.h"

namespace cairn::server {

bool HasUnmarkedItems(const v1::ConfigEdit& edit);

class SecretMarks {
 public:
  // All are borrowed.
  SecretMarks(MemberKernel& kernel, const ConfigCatalog& catalog, Releases& releases)
      : kernel_(kernel), catalog_(catalog), releases_(releases) {}

  // Sets `secret` on each unmarked item whose key is a secret, and removes the field where it is false.
  // `draft` is the draft that the edit continues, and may be empty. Returns warnings about marks that may
  // surprise.
  absl::StatusOr<std::vector<std::string>> Mark(const std::string& name, const std::string& draft,
                                                v1::ConfigEdit* edit) const;

  // Returns warnings about the values that a draft has in clear, although their keys are secrets.
  absl::StatusOr<std::vector<std::string>> WarnOfClearValues(const std::string& name,
                                                             const v1::ConfigEdit& drafted) const;

 private:
  class Search;

  MemberKernel& kernel_;
  const ConfigCatalog& catalog_;
  Releases& releases_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SECRET_MARKS_H_
