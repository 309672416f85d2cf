#include "server/services/registry/change_waits.h"

#include <algorithm>
#include <set>
#include <utility>

#include "common/names/limits.h"

namespace cairn::server {

class ChangeWaits::Handle final : public Registry::Wait {
 public:
  Handle(ChangeWaits& waits, uint64_t id) : waits_(waits), alive_(waits.alive_), id_(id) {}
  ~Handle() override {
    if (*alive_) waits_.Remove(id_);
  }

 private:
  ChangeWaits& waits_;
  const std::shared_ptr<bool> alive_;
  const uint64_t id_;
};

std::unique_ptr<Registry::Wait> ChangeWaits::Add(const RegistryScope& scope, storage::Revision after,
                                                 absl::Duration timeout,
                                                 absl::AnyInvocable<void(bool changed)> done) {
  const uint64_t id = next_id_++;
  const bool too_many = waits_.size() >= registry_limits::kChangeWaits;
  Entry& entry = waits_[id];
  entry.scope = {scope.name_space, scope.name_space.empty() ? std::string() : scope.service};
  entry.after = after;
  entry.done = std::move(done);
  by_scope_[entry.scope].insert(id);
  if (too_many) {
    Post(id, entry, false);
  } else {
    const absl::Duration limit = std::min(timeout, registry_limits::kMaxChangeWait);
    entry.timer = loop_.After(limit, [this, id] {
      const auto waiting = waits_.find(id);
      if (waiting != waits_.end()) Post(id, waiting->second, false);
    });
    Look(id, entry);
  }
  return std::make_unique<Handle>(*this, id);
}

void ChangeWaits::OnChanged(const std::map<ServiceName, std::vector<InstanceChanged>>& changes) {
  if (waits_.empty() || changes.empty()) return;
  std::set<ServiceName> scopes = {ServiceName()};
  for (const auto& [service, changed] : changes) {
    scopes.insert(service);
    scopes.insert({service.name_space, {}});
  }
  for (const ServiceName& scope : scopes) LookAt(scope);
}

void ChangeWaits::OnRebuilt() {
  for (auto& [id, entry] : waits_) Look(id, entry);
}

void ChangeWaits::EndAll() {
  while (!waits_.empty()) {
    const uint64_t id = waits_.begin()->first;
    absl::AnyInvocable<void(bool)> done = std::move(waits_.begin()->second.done);
    Remove(id);
    done(false);
  }
}

void ChangeWaits::LookAt(const ServiceName& scope) {
  const auto found = by_scope_.find(scope);
  if (found == by_scope_.end()) return;
  for (const uint64_t id : found->second) Look(id, waits_.at(id));
}

void ChangeWaits::Look(uint64_t id, Entry& entry) {
  if (catalog_.ChangedAt(entry.scope.name_space, entry.scope.service) > entry.after) Post(id, entry, true);
}

void ChangeWaits::Post(uint64_t id, Entry& entry, bool changed) {
  if (std::exchange(entry.posted, true)) return;
  loop_.Post([this, id, changed, alive = alive_] {
    if (!*alive) return;
    const auto waiting = waits_.find(id);
    if (waiting == waits_.end()) return;  // its handle has gone
    absl::AnyInvocable<void(bool)> done = std::move(waiting->second.done);
    Remove(id);
    done(changed);
  });
}

void ChangeWaits::Remove(uint64_t id) {
  const auto waiting = waits_.find(id);
  if (waiting == waits_.end()) return;
  const auto scope = by_scope_.find(waiting->second.scope);
  scope->second.erase(id);
  if (scope->second.empty()) by_scope_.erase(scope);
  waits_.erase(waiting);
}

}  // namespace cairn::server
