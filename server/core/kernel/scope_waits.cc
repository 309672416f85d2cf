#include "server/core/kernel/scope_waits.h"

#include <algorithm>
#include <utility>

namespace cairn::server {

using storage::ScanScope;

class ScopeWaits::Handle final : public Wait {
 public:
  explicit Handle(std::function<void()> remove) : remove_(std::move(remove)) {}
  ~Handle() override { remove_(); }

 private:
  const std::function<void()> remove_;
};

std::unique_ptr<ScopeWaits::Wait> ScopeWaits::Add(const std::vector<ScanScope>& scopes,
                                                  std::function<void()> wake, bool wake_now) {
  const uint64_t id = next_id_++;
  for (const ScanScope& scope : scopes) PlacesOf(scope)[scope.prefix].insert(id);
  waits_.emplace(id, Entry{scopes, std::move(wake), false});
  if (wake_now) Post({id});
  return std::make_unique<Handle>(lifetime_.Guard([this, id] { Remove(id); }));
}

void ScopeWaits::Remove(uint64_t id) {
  const auto found = waits_.find(id);
  for (const ScanScope& scope : found->second.scopes) {
    Places& places = PlacesOf(scope);
    const auto place = places.find(scope.prefix);
    if (place == places.end()) continue;  // the same scope twice
    place->second.erase(id);
    if (place->second.empty()) places.erase(place);
  }
  waits_.erase(found);
}

void ScopeWaits::OnApplied(std::span<const storage::RevisionEvents> events) {
  if (waits_.empty()) return;
  for (const storage::RevisionEvents& revision : events) {
    for (const storage::Space space : {storage::Space::kEtcd, storage::Space::kSystem}) {
      if (single_[static_cast<size_t>(space)].empty() && prefix_[static_cast<size_t>(space)].empty())
        continue;
      revision.ForEach(space, [this](const storage::Event& event) { OnKey(event.space, event.key); });
    }
  }
}

void ScopeWaits::OnKey(storage::Space space, std::string_view key) {
  const Places& single = single_[static_cast<size_t>(space)];
  if (const auto found = single.find(key); found != single.end()) Post(found->second);
  // All waited-for prefixes of the key, the longest first. The greatest that is not beyond key[0, length) is
  // one of them; if not, no prefix of the key is longer than what the two have in common.
  const Places& prefixes = prefix_[static_cast<size_t>(space)];
  for (size_t length = key.size();;) {
    auto at = prefixes.upper_bound(key.substr(0, length));
    if (at == prefixes.begin()) return;
    --at;
    const std::string& prefix = at->first;
    const auto differs = std::mismatch(prefix.begin(), prefix.end(), key.begin(), key.end());
    if (differs.first == prefix.end()) {
      Post(at->second);
      if (prefix.empty()) return;
      length = prefix.size() - 1;
    } else {
      length = static_cast<size_t>(differs.first - prefix.begin());
    }
  }
}

void ScopeWaits::Post(const Ids& ids) {
  for (const uint64_t id : ids) {
    Entry& entry = waits_.at(id);
    if (std::exchange(entry.posted, true)) continue;
    ++woken_;
    loop_.Post(lifetime_.Guard([this, id] { Wake(id); }));
  }
}

void ScopeWaits::Wake(uint64_t id) {
  const auto found = waits_.find(id);
  if (found == waits_.end()) return;
  found->second.posted = false;
  const std::function<void()> wake = found->second.wake;  // may end the wait
  wake();
}

void ScopeWaits::WakeAllNow() {
  const uint64_t end = next_id_;
  for (auto next = waits_.begin(); next != waits_.end() && next->first < end;) {
    const uint64_t id = next->first;
    Wake(id);
    next = waits_.upper_bound(id);
  }
}

void ScopeWaits::WakeAll() {
  Ids all;
  for (const auto& [id, entry] : waits_) all.insert(id);
  Post(all);
}

}  // namespace cairn::server
