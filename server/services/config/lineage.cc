#include "server/services/config/lineage.h"

#include <algorithm>
#include <set>

#include "server/services/config/limits.h"
#include "storage/tables/config/content.h"

namespace cairn::server {

EffectiveItems Lineage::Items(const Candidate& planned) const {
  EffectiveItems items;
  for (const auto& release : releases) {
    const bool is_inherited = &release != &releases.front();
    const auto add = [&](const v1::ConfigItem& item) {
      items.try_emplace(item.key(), EffectiveItem{&item, release.get(), is_inherited});
    };
    if (release != nullptr) {
      release->ForEachItem(add);
    } else {
      for (const v1::ConfigItem* item : planned.items()) add(*item);
    }
  }
  std::erase_if(items, [](const auto& entry) { return entry.second.item->hidden(); });
  return items;
}

bool Differs(const EffectiveItems& before, const EffectiveItems& after, std::string_view key) {
  const auto was = before.find(key), is = after.find(key);
  if (was == before.end() || is == after.end()) return (was == before.end()) != (is == after.end());
  return was->second.item != is->second.item && !storage::SameItem(*was->second.item, *is->second.item);
}

Lineage LineageReader::Read(const std::string& name, Clients clients, const PlannedRelease* planned) {
  const auto choose = [clients](const ConfigNamespace& name_space) {
    return clients == Clients::kInAllRollouts && name_space.rolling_out() ? name_space.head.rollout().target()
                                                                          : name_space.head.current();
  };
  Lineage lineage{name, {}};
  for (const ReleaseName& release : catalog_.Resolve(name, choose, planned)) {
    if (release.number == PlannedRelease::kNumber) {
      lineage.releases.emplace_back();
      continue;
    }
    if (auto content = Content(release)) lineage.releases.push_back(std::move(content));
  }
  return lineage;
}

std::vector<std::shared_ptr<const ReleaseContent>> LineageReader::Reachable(
    std::vector<v1::ConfigParent> parents) {
  std::vector<std::shared_ptr<const ReleaseContent>> found;
  for (size_t at = 0; at < parents.size(); ++at) {
    const std::string name = parents[at].namespace_();
    const uint64_t pinned = parents[at].release();
    const auto content = Content({name, pinned != 0 ? pinned : catalog_.HeadOf(name).current()});
    if (content == nullptr || std::ranges::count(found, content) > 0) continue;
    found.push_back(content);
    parents.insert(parents.end(), content->record->parents().begin(), content->record->parents().end());
  }
  return found;
}

std::shared_ptr<const ReleaseContent> LineageReader::Content(const ReleaseName& release) {
  std::shared_ptr<const ReleaseContent>& content = read_[{release.name_space, release.number}];
  if (content == nullptr && release.number != 0) content = releases_.WithSchema(release);
  return content;
}

void AddInheritedDifference(LineageReader reader, const std::string& name, const Candidate& after,
                            absl::FunctionRef<bool(internal::Right, const std::string&)> has_right,
                            v1::ConfigDiff* diff) {
  const PlannedRelease planned{name, after.parents};
  const Lineage now = reader.Read(name, LineageReader::Clients::kOutsideRollouts);
  const Lineage next = reader.Read(name, LineageReader::Clients::kOutsideRollouts, &planned);
  const EffectiveItems old_items = now.Items(), new_items = next.Items(after);

  size_t bytes = diff->ByteSizeLong();
  const auto shown = [&](const v1::ConfigItem& item, const ReleaseContent* release, bool is_within_reach) {
    v1::ConfigItem copy = item;
    if (release != nullptr && release->name_space != name) copy.set_from(release->name_space);
    if (copy.secret() || !(is_within_reach || has_right(internal::CONFIG_READ, copy.from()))) {
      copy.set_withheld(true);
      copy.clear_value();
    }
    copy.clear_ciphertext();
    bytes += copy.ByteSizeLong();
    if (bytes > config_limits::kDiffBytes) diff->set_more(true);
    return copy;
  };

  const bool may_publish = has_right(internal::CONFIG_PUBLISH, name);
  std::set<std::string_view> keys;
  for (const auto& [key, had] : old_items) {
    if (had.is_inherited && after.Find(key) == nullptr) keys.insert(key);
  }
  for (const auto& [key, gets] : new_items) {
    if (gets.is_inherited) keys.insert(key);
  }
  for (const std::string_view key : keys) {
    if (!Differs(old_items, new_items, key)) continue;
    v1::ConfigItemChange change;
    change.set_key(std::string(key));
    if (const auto had = old_items.find(key); had != old_items.end())
      *change.mutable_before() = shown(*had->second.item, had->second.release, /*is_within_reach=*/true);
    if (const auto gets = new_items.find(key); gets != new_items.end())
      *change.mutable_after() = shown(*gets->second.item, gets->second.release, may_publish);
    if (diff->more()) return;
    *diff->add_inherited() = std::move(change);
  }

  // One person can uncover these later, by an undo in a nearer namespace.
  for (const auto& release : reader.Reachable(after.parents)) {
    if (std::ranges::count(now.releases, release) > 0) continue;
    release->ForEachItem([&](const v1::ConfigItem& item) {
      const auto used = new_items.find(item.key());
      if (item.hidden() || diff->more() || (used != new_items.end() && used->second.item == &item)) return;
      *diff->add_overridden() = shown(item, release.get(), /*is_within_reach=*/false);
    });
  }
}

}  // namespace cairn::server
