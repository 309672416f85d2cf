// Checks a release against its schema before the publication is proposed. Applying the log never checks.
//
// A schema keeps the rules under which it was set:
//
//   flat    Set below feature level 3. The rules are those of the first release (validation.h), so members of
//           both builds give the same answers, and an upgrade does not change what a stored schema allows.
//   nested  Set from level 3 on. The schema sees the nested view (schema_view.h) and may use the drafts up to
//           2020-12 (json_schema.h).
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_RELEASE_CHECK_H_
#define CAIRN_SERVER_SERVICES_CONFIG_RELEASE_CHECK_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "proto/cairn/v1/config.pb.h"
#include "storage/ports/level.h"

namespace cairn::server {

// Returns whether a schema that is set at `level` gets the nested rules.
inline bool NewSchemasAreNested(storage::Level level) { return level >= storage::Level::kClientHabits; }

// Checks the documents and the schema that an edit sets. INVALID_ARGUMENT: one is malformed.
// FAILED_PRECONDITION: the schema needs a higher feature level.
absl::Status CheckEditedDocuments(const cairn::v1::ConfigEdit& edit, storage::Level level);

struct ReleaseToCheck {
  storage::Level level = storage::kNewestLevel;
  std::string_view schema;  // not empty
  bool schema_is_nested = true;
  bool schema_is_new = false;  // This publication sets the schema.
  // An item whose `release` is not 0 is already stored. An item with a ciphertext satisfies every schema.
  std::vector<const cairn::v1::ConfigItem*> items;
  // The items of the current release, if that release passed this schema.
  std::vector<const cairn::v1::ConfigItem*> accepted;
};

// FAILED_PRECONDITION: the release breaks the schema. INVALID_ARGUMENT: a new item is malformed.
//
// A stored item does not block the publication if it is at fault only because today's reader of its format
// is stricter than the reader that accepted it.
absl::Status CheckRelease(const ReleaseToCheck& release, std::vector<std::string>* warnings);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_RELEASE_CHECK_H_
