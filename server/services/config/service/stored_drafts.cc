#include "server/services/config/service/stored_drafts.h"

#include <map>
#include <memory>
#include <utility>

#include "proto/etcd/kv.pb.h"
#include "proto/internal/config.pb.h"
#include "storage/tables/config/config_keys.h"

namespace cairn::server {

absl::StatusOr<std::optional<StoredDraftItem>> FindDraftItem(MemberKernel& kernel, const std::string& name,
                                                             const std::string& draft,
                                                             const std::string& key) {
  const auto stored = kernel.store().FindSystem(storage::ConfigDraftItemKey(name, draft, key));
  const std::optional<storage::TableValue> value = stored.value_or(std::nullopt);
  if (stored.ok() && !value.has_value()) return std::nullopt;
  internal::ConfigDraftItem edit;
  if (!value.has_value() || !edit.ParseFromString(*value->bytes))
    return absl::DataLossError("what this member has stored is damaged: use another");
  return StoredDraftItem{std::move(*edit.mutable_item()), edit.removed(), value->mod_revision.value()};
}

DraftVersion VersionOfDraft(MemberKernel& kernel, const std::string& name, const std::string& draft) {
  const auto stored = kernel.store().FindSystem(storage::ConfigDraftKey(name, draft)).value_or(std::nullopt);
  if (!stored.has_value()) return {};
  return {stored->version, stored->mod_revision.value()};
}

namespace {

// The store loads events on a worker. The callback that waits for them owns this object.
class DraftEditScan : public std::enable_shared_from_this<DraftEditScan> {
 public:
  using Done = absl::AnyInvocable<void(std::optional<v1::ConfigEdit>)>;

  DraftEditScan(MemberKernel& kernel, std::string name, std::string draft, storage::Revision before,
                Done done)
      : kernel_(kernel),
        name_(std::move(name)),
        draft_(std::move(draft)),
        before_(before),
        done_(std::move(done)) {}

  void Scan(storage::Revision from) {
    constexpr absl::Duration kScanBudget = absl::Milliseconds(5);
    while (from < before_ && is_whole_) {
      const auto visit = [this](storage::RevisionEvents&& revision) {
        if (!revision.ForEach(storage::Space::kSystem, [&](const storage::Event& event) { Take(event); }))
          is_whole_ = false;
        return true;
      };
      const absl::StatusOr<storage::Revision> next =
          kernel_.store().ScanEvents(from, storage::Revision(before_.value() - 1), kScanBudget, visit,
                                     [self = shared_from_this(), from] { self->Scan(from); });
      if (absl::IsUnavailable(next.status())) return;
      if (!next.ok() || *next <= from) return done_(std::nullopt);
      from = *next;
    }
    done_(is_whole_ ? std::optional(Edit()) : std::nullopt);
  }

 private:
  void Take(const storage::Event& event) {
    const std::string item_prefix = storage::ConfigDraftItemKey(name_, draft_, {});
    const bool is_item = event.key.starts_with(item_prefix);
    if (!is_item && event.key != storage::ConfigDraftKey(name_, draft_)) return;
    mvccpb::Event parsed;
    is_whole_ =
        is_whole_ && !event.is_delete && parsed.ParseFromString(*event.wire) &&
        (is_item
             ? items_[std::string(event.key.substr(item_prefix.size()))].ParseFromString(parsed.kv().value())
             : record_.ParseFromString(parsed.kv().value()));
  }

  v1::ConfigEdit Edit() const {
    v1::ConfigEdit edit;
    if (record_.has_parents()) *edit.mutable_parents() = record_.parents();
    if (record_.has_guard()) edit.mutable_guard()->ParseFromString(record_.guard());
    for (const auto& [key, item] : items_) {
      const std::optional<StoredDraftItem> now =
          FindDraftItem(kernel_, name_, draft_, key).value_or(std::nullopt);
      if (now.has_value() && now->revision > before_.value()) continue;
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

  MemberKernel& kernel_;
  const std::string name_;
  const std::string draft_;
  const storage::Revision before_;
  Done done_;
  internal::ConfigDraftRecord record_;
  std::map<std::string, internal::ConfigDraftItem> items_;
  bool is_whole_ = true;
};

}  // namespace

void ReadDraftEditsBetween(MemberKernel& kernel, const std::string& name, const std::string& draft,
                           storage::Revision after, storage::Revision before,
                           absl::AnyInvocable<void(std::optional<v1::ConfigEdit>)> done) {
  std::make_shared<DraftEditScan>(kernel, name, draft, before, std::move(done))
      ->Scan(storage::Revision(after.value() + 1));
}

}  // namespace cairn::server
