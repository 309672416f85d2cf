// Those who wait for a change within a scope: held reads of the HTTP doors. What changes elsewhere wakes
// nobody.
//
// Thread safety: none; the core loop's thread.
#ifndef CAIRN_SERVER_SERVICES_REGISTRY_CHANGE_WAITS_H_
#define CAIRN_SERVER_SERVICES_REGISTRY_CHANGE_WAITS_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/time/time.h"
#include "server/loop/ports.h"
#include "server/services/registry/catalog.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

class ChangeWaits {
 public:
  // Both are borrowed.
  ChangeWaits(Loop& loop, const Catalog& catalog) : loop_(loop), catalog_(catalog) {}
  ~ChangeWaits() { *alive_ = false; }
  ChangeWaits(const ChangeWaits&) = delete;
  ChangeWaits& operator=(const ChangeWaits&) = delete;

  // `done` is called in a later turn of the loop.
  std::unique_ptr<Registry::Wait> Add(const RegistryScope& scope, storage::Revision after,
                                      absl::Duration timeout, absl::AnyInvocable<void(bool changed)> done);

  void OnChanged(const std::map<ServiceName, std::vector<InstanceChanged>>& changes);
  // Looks at all of them: what changed is not known.
  void OnRebuilt();
  // Answers all with false, at once.
  void EndAll();

  size_t size() const { return waits_.size(); }

 private:
  struct Entry {
    ServiceName scope;  // service empty: its namespace; both empty: all
    storage::Revision after;
    absl::AnyInvocable<void(bool changed)> done;
    std::unique_ptr<Timer> timer;
    bool posted = false;
  };
  class Handle;

  void Look(uint64_t id, Entry& entry);
  void LookAt(const ServiceName& scope);
  void Post(uint64_t id, Entry& entry, bool changed);
  void Remove(uint64_t id);

  Loop& loop_;
  const Catalog& catalog_;
  uint64_t next_id_ = 1;
  std::map<uint64_t, Entry> waits_;
  std::map<ServiceName, std::set<uint64_t>> by_scope_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_REGISTRY_CHANGE_WAITS_H_
