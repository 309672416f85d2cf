#include "server/services/config/stored_drafts.h"

#include <map>
#include <utility>

#include "proto/etcd/kv.pb.h"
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

std::optional<v1::ConfigEdit> DraftEditsBetween(MemberKernel& kernel, const std::string& name,
                                                const std::string& draft, storage::Revision after,
                                                storage::Revision before) {
  constexpr absl::Duration kScanBudget = absl::Milliseconds(50);
  const std::string record_key = storage::ConfigDraftKey(name, draft);
  const std::string item_prefix = storage::ConfigDraftItemKey(name, draft, {});
  internal::ConfigDraftRecord record;
  std::map<std::string, internal::ConfigDraftItem> items;
  bool is_whole = true;
  const auto visit = [&](storage::RevisionEvents&& revision) {
    for (const storage::Event& event : revision.events) {
      const bool is_item = event.key.starts_with(item_prefix);
      if (event.space != storage::Space::kSystem || (!is_item && event.key != record_key)) continue;
      mvccpb::Event parsed;
      is_whole =
          is_whole && !event.is_delete && parsed.ParseFromString(*event.wire) &&
          (is_item
               ? items[std::string(event.key.substr(item_prefix.size()))].ParseFromString(parsed.kv().value())
               : record.ParseFromString(parsed.kv().value()));
    }
    return true;
  };
  const storage::Revision first(after.value() + 1);
  if (first < before) {
    const auto next =
        kernel.store().ScanEvents(first, storage::Revision(before.value() - 1), kScanBudget, visit, [] {});
    if (!next.ok() || *next < before || !is_whole) return std::nullopt;
  }
  v1::ConfigEdit edit;
  if (record.has_parents()) *edit.mutable_parents() = record.parents();
  for (const auto& [key, item] : items) {
    if (key.empty()) {
      edit.set_schema(item.item().value());
    } else if (item.removed()) {
      edit.add_remove(key);
    } else {
      *edit.add_set() = item.item();
    }
  }
  return edit;
}

}  // namespace cairn::server
