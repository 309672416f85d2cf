// Checks a release against its schema before the publication is proposed. Applying the log never checks.
//
// A schema keeps the rules under which it was set:
//
//   nested  Every new schema. It sees the nested view (schema_view.h), and may use the drafts up to 2020-12
//           (json_schema.h).
//   flat    Stored below feature level 3. It keeps the rules of the first release (validation.h), so that an
//           upgrade does not change what it allows.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_RELEASE_CHECK_H_
#define CAIRN_SERVER_SERVICES_CONFIG_RELEASE_CHECK_H_

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "proto/cairn/v1/config.pb.h"

namespace cairn::server {

// Checks the documents and the schema that an edit sets. INVALID_ARGUMENT: one is malformed.
absl::Status CheckEditedDocuments(const cairn::v1::ConfigEdit& edit);

struct ReleaseToCheck {
  std::string_view schema;  // not empty
  bool schema_is_nested = true;
  bool schema_is_new = false;  // This publication sets the schema, which is then nested.
  // An item whose `release` is not 0 is already stored. An item with a ciphertext satisfies every schema.
  std::vector<const cairn::v1::ConfigItem*> items;
  // The items of the current release, if that release passed this schema.
  std::vector<const cairn::v1::ConfigItem*> accepted;
  std::set<std::string_view> restored_keys = {};  // A rollback changes these stored items.
  // If `accepted` is known to satisfy the schema, an edit of a few values may need no check of the others.
  bool trusts_accepted = false;
};

// FAILED_PRECONDITION: the release breaks the schema. INVALID_ARGUMENT: a new item is malformed.
//
// A stored item does not block the publication if it is at fault only because today's reader of its format
// is stricter than the reader that accepted it.
absl::Status CheckRelease(const ReleaseToCheck& release, std::vector<std::string>* warnings);

// A namespace's configuration as its clients would get it.
struct InheritanceToCheck {
  std::string_view schema;  // not empty
  bool schema_is_nested = true;
  std::vector<const cairn::v1::ConfigItem*> own;
  std::vector<const cairn::v1::ConfigItem*> kept;     // inherited as before
  std::vector<const cairn::v1::ConfigItem*> changed;  // inherited, and new to the clients
};

// FAILED_PRECONDITION: a changed item breaks the schema, which names its key. Faults of other items pass.
absl::Status CheckInheritance(const InheritanceToCheck& inheritance);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_RELEASE_CHECK_H_
