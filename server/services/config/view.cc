#include "server/services/config/view.h"

#include <algorithm>
#include <utility>

#include "server/services/config/limits.h"
#include "storage/mvcc/wire.h"

namespace cairn::server {

using cairn::v1::ConfigItem;

namespace {

// Of a view, beside its items.
constexpr size_t kItemOverhead = 64;

}  // namespace

ConfigView::ConfigView(std::string version, std::vector<std::shared_ptr<const ReleaseContent>> releases)
    : version_(std::move(version)), releases_(std::move(releases)) {
  // The first is the namespace's own, unless it has no release.
  const std::string_view asked_for = std::string_view(version_).substr(0, version_.find('@'));
  std::map<std::string_view, Item> nearest;
  for (const auto& release : releases_) {
    const bool own = release->name_space == asked_for;
    if (own) own_ = release->record->number();
    published_ = std::max(published_, storage::Revision(release->record->revision()));
    release->ForEachItem([&](const ConfigItem& item) {
      nearest.try_emplace(item.key(), Item{&item, own ? nullptr : &release->name_space});
    });
  }
  for (const auto& [key, item] : nearest) {
    if (item.item->hidden()) continue;
    items_.push_back(item);
    bytes_ += kItemOverhead + item.item->key().size() + item.item->value().size();
  }
}

bool ConfigView::Has(const ReleaseName& release) const {
  return std::any_of(releases_.begin(), releases_.end(), [&](const auto& each) {
    return each->record->number() == release.number && each->name_space == release.name_space;
  });
}

const ConfigView::Item* ConfigView::Find(std::string_view key) const {
  const auto found =
      std::lower_bound(items_.begin(), items_.end(), key,
                       [](const Item& item, std::string_view wanted) { return item.item->key() < wanted; });
  return found == items_.end() || found->item->key() != key ? nullptr : &*found;
}

void AppendItem(const ConfigView::Item& item, std::string* out) {
  std::string message = item.item->SerializeAsString();
  if (item.from != nullptr) {
    storage::AppendBytesField(&message, ConfigItem::kFromFieldNumber, *item.from);
  }
  storage::AppendMessageField(out, cairn::v1::GetConfigResponse::kItemsFieldNumber, message);
}

const std::string& ConfigView::encoded() const {
  if (encoded_.empty()) {
    for (const Item& item : items_) AppendItem(item, &encoded_);
  }
  return encoded_;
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
         (kept_bytes_ > config_limits::kViewCacheBytes || kept_.size() > config_limits::kViewsKept)) {
    kept_bytes_ -= kept_.back()->bytes();
    places_.erase(kept_.back().get());
    kept_.pop_back();
  }
}

void ConfigViews::Forget() {
  views_.clear();
  kept_.clear();
  places_.clear();
  kept_bytes_ = 0;
}

}  // namespace cairn::server
