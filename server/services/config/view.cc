#include "server/services/config/view.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/services/config/limits.h"
#include "storage/mvcc/wire.h"
#include "storage/tables/config/content.h"

namespace cairn::server {

using cairn::v1::ConfigItem;

namespace {

// Of a view, beside its items.
constexpr size_t kItemOverhead = 64;

void AppendItem(const ConfigItem& item, const std::string* from, std::string* out) {
  const size_t own = item.ByteSizeLong();
  std::string origin;
  if (from != nullptr) storage::AppendBytesField(&origin, ConfigItem::kFromFieldNumber, *from);
  out->push_back(static_cast<char>(storage::BytesTag(cairn::v1::GetConfigResponse::kItemsFieldNumber)));
  storage::AppendVarint(out, own + origin.size());
  out->resize(out->size() + own);
  item.SerializeWithCachedSizesToArray(reinterpret_cast<uint8_t*>(out->data() + out->size() - own));
  if (from != nullptr) out->append(origin);
}

}  // namespace

ConfigView::ConfigView(std::string version, std::vector<std::shared_ptr<const ReleaseContent>> releases)
    : version_(std::move(version)),
      name_(version_.substr(0, version_.find('@'))),
      releases_(std::move(releases)) {
  const auto key_of = [](const Item& item) { return std::string_view(item.item->key()); };
  for (const auto& release : releases_) {
    // The first is the namespace's own, unless it has no release.
    const bool own = release->name_space == name_;
    if (own) own_ = release->record->number();
    if (const storage::Revision revision(release->record->revision()); revision > published_) {
      published_ = revision;
      newest_source_ = release->name_space;
    }
    const auto nearer = std::ssize(items_);
    release->ForEachItem(
        [&](const ConfigItem& item) { items_.push_back({&item, own ? nullptr : &release->name_space}); });
    // The merge is stable, so the nearest item of each key comes first.
    std::ranges::inplace_merge(items_, items_.begin() + nearer, {}, key_of);
  }
  if (releases_.size() > 1) items_.erase(std::ranges::unique(items_, {}, key_of).begin(), items_.end());
  std::erase_if(items_, [](const Item& item) { return item.item->hidden(); });
  items_.shrink_to_fit();
  std::set<std::string> sources;
  for (const Item& item : items_) {
    bytes_ += kItemOverhead + storage::BytesOf(*item.item);
    if (item.item->secret()) sources.insert(SourceOf(item));
  }
  secret_sources_.assign(sources.begin(), sources.end());
}

bool ConfigView::Has(const ReleaseName& release) const {
  return release.number != 0 && NumberOf(release.name_space) == release.number;
}

uint64_t ConfigView::NumberOf(const std::string& name_space) const {
  const auto found = std::ranges::find(releases_, name_space, &ReleaseContent::name_space);
  return found == releases_.end() ? 0 : (*found)->record->number();
}

const ConfigView::Item* ConfigView::Find(std::string_view key) const {
  const auto found =
      std::lower_bound(items_.begin(), items_.end(), key,
                       [](const Item& item, std::string_view wanted) { return item.item->key() < wanted; });
  return found == items_.end() || found->item->key() != key ? nullptr : &*found;
}

absl::Status ConfigView::Append(const Item& item, const Secrets& secrets, const Withheld& withheld,
                                std::string* out) const {
  if (!item.item->secret()) {
    AppendItem(*item.item, item.from, out);
    return absl::OkStatus();
  }
  ConfigItem shown = *item.item;
  absl::Status status = secrets.Show(SourceOf(item), withheld, &shown);
  if (status.ok()) AppendItem(shown, item.from, out);
  return status;
}

absl::Status ConfigView::AppendAll(const Secrets& secrets, const Withheld& withheld, std::string* out) const {
  if (encoded_.empty() && encoded_secrets_.empty()) {
    for (const Item& item : items_) {
      if (item.item->secret()) {
        encoded_secrets_.emplace_back(encoded_.size(), &item);
      } else {
        AppendItem(*item.item, item.from, &encoded_);
      }
    }
  }
  size_t appended = 0;
  for (const auto& [offset, secret] : encoded_secrets_) {
    out->append(encoded_, appended, offset - appended);
    appended = offset;
    if (absl::Status status = Append(*secret, secrets, withheld, out); !status.ok()) return status;
  }
  out->append(encoded_, appended);
  return absl::OkStatus();
}

ConfigViewPtr ConfigViews::Find(const std::string& version, const std::vector<ReleaseName>& releases) {
  std::weak_ptr<const ConfigView>& known = views_[version];
  if (ConfigViewPtr view = known.lock()) {
    Keep(view);
    return view;
  }
  std::vector<std::shared_ptr<const ReleaseContent>> contents;
  for (const ReleaseName& release : releases) {
    if (release.number == 0) continue;  // the namespace itself has none yet
    contents.push_back(releases_.Content(release));
    if (contents.back() == nullptr) {
      views_.erase(version);
      return nullptr;
    }
  }
  const auto view = std::make_shared<const ConfigView>(version, std::move(contents));
  known = view;
  Keep(view);
  if (views_.size() > views_to_sweep_) {
    std::erase_if(views_, [](const auto& entry) { return entry.second.expired(); });
    views_to_sweep_ = 2 * views_.size() + 1024;
  }
  return view;
}

void ConfigViews::Keep(const ConfigViewPtr& view) {
  if (const auto place = places_.find(view.get()); place != places_.end()) {
    kept_.splice(kept_.begin(), kept_, place->second);
    return;
  }
  kept_.push_front(view);
  places_[view.get()] = kept_.begin();
  kept_bytes_ += view->bytes();
  while (kept_.size() > 1 &&
         (kept_bytes_ > config_limits::kViewCacheBytes || kept_.size() > config_limits::kViewsKept))
    StopKeeping(kept_.back().get());
}

void ConfigViews::StopKeeping(const ConfigView* view) {
  const auto place = places_.extract(view);
  if (place.empty()) return;
  kept_bytes_ -= view->bytes();
  kept_.erase(place.mapped());
}

void ConfigViews::Forget(const std::string& name_space) {
  const std::string prefix = name_space + "@";
  for (auto each = views_.lower_bound(prefix); each != views_.end() && each->first.starts_with(prefix);
       ++each)
    StopKeeping(each->second.lock().get());
}

void ConfigViews::Forget() {
  views_.clear();
  kept_.clear();
  places_.clear();
  kept_bytes_ = 0;
}

}  // namespace cairn::server
