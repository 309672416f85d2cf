// Reads single records of a draft from the store.
//
// Thread safety: the core loop's thread. A call may wait for the disk.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_STORED_DRAFTS_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_STORED_DRAFTS_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "proto/cairn/v1/config.pb.h"
#include "server/core/kernel/member_kernel.h"

namespace cairn::server {

struct StoredDraftItem {
  v1::ConfigItem item;
  bool removed = false;
  int64_t revision = 0;  // of this edit
};

// Returns nullopt if the draft does not edit the key. The draft must exist, because the edits of a deleted
// namespace stay in the store for a while.
absl::StatusOr<std::optional<StoredDraftItem>> FindDraftItem(MemberKernel& kernel, const std::string& name,
                                                             const std::string& draft,
                                                             const std::string& key);

// Both are 0 if there is no such draft.
struct DraftVersion {
  int64_t commands = 0;  // how many have edited the draft
  int64_t revision = 0;  // of the last one
};
DraftVersion VersionOfDraft(MemberKernel& kernel, const std::string& name, const std::string& draft);

// Calls `done` with what the revisions between `after` and `before` have put into the draft, without the
// items that were edited again after `before`. It gives nullopt if those revisions have deleted something of
// the draft, or if their events cannot be read. It does not call `done` if the store ends meanwhile.
void ReadDraftEditsBetween(MemberKernel& kernel, const std::string& name, const std::string& draft,
                           storage::Revision after, storage::Revision before,
                           absl::AnyInvocable<void(std::optional<v1::ConfigEdit>)> done);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_STORED_DRAFTS_H_
