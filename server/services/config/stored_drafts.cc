#include "server/services/config/stored_drafts.h"

#include <utility>

#include "proto/internal/config.pb.h"
#include "storage/tables/config/config_keys.h"

namespace cairn::server {

absl::StatusOr<std::optional<StoredDraftItem>> FindDraftItem(MemberKernel& kernel, const std::string& name,
                                                             const std::string& draft,
                                                             const std::string& key) {
  const auto stored = kernel.store().FindSystem(storage::ConfigDraftItemKey(name, draft, key));
  if (stored.ok() && !stored->has_value()) return std::nullopt;
  internal::ConfigDraftItem edit;
  if (!stored.ok() || !edit.ParseFromString(*(*stored)->bytes))
    return absl::DataLossError("what this member has stored is damaged: use another");
  return StoredDraftItem{std::move(*edit.mutable_item()), edit.removed(), (*stored)->mod_revision.value()};
}

DraftVersion VersionOfDraft(MemberKernel& kernel, const std::string& name, const std::string& draft) {
  const auto stored = kernel.store().FindSystem(storage::ConfigDraftKey(name, draft));
  if (!stored.ok() || !stored->has_value()) return {};
  return {(*stored)->version, (*stored)->mod_revision.value()};
}

}  // namespace cairn::server
