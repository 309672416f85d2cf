// Wakes blocking queries when a key in one of their scopes changes. Changes elsewhere cost them nothing.
//
// Thread safety: none; the core loop's thread.
#ifndef CAIRN_SERVER_CORE_KERNEL_SCOPE_WAITS_H_
#define CAIRN_SERVER_CORE_KERNEL_SCOPE_WAITS_H_

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/lifetime.h"
#include "server/loop/ports.h"
#include "storage/mvcc/store.h"

namespace cairn::server {

class ScopeWaits {
 public:
  explicit ScopeWaits(Loop& loop) : loop_(loop) {}
  ScopeWaits(const ScopeWaits&) = delete;
  ScopeWaits& operator=(const ScopeWaits&) = delete;

  // Ends the wait when destroyed.
  class Wait {
   public:
    virtual ~Wait() = default;
  };
  // `wake` is called in a later turn of the loop after each change, once for all that came until then.
  std::unique_ptr<Wait> Add(const std::vector<storage::ScanScope>& scopes, std::function<void()> wake,
                            bool wake_now = false);

  void OnApplied(std::span<const storage::RevisionEvents> events);
  void OnKey(storage::Space space, std::string_view key);
  void WakeAll();
  // Calls each `wake` before it returns.
  void WakeAllNow();

  // True if somebody waits for exactly this prefix.
  bool HasPrefix(storage::Space space, std::string_view prefix) const {
    return prefix_[static_cast<size_t>(space)].contains(prefix);
  }

  size_t size() const { return waits_.size(); }
  uint64_t woken() const { return woken_; }

 private:
  using Ids = std::set<uint64_t>;
  using Places = std::map<std::string, Ids, std::less<>>;
  struct Entry {
    std::vector<storage::ScanScope> scopes;
    std::function<void()> wake;
    bool posted = false;
  };
  class Handle;

  Places& PlacesOf(const storage::ScanScope& scope) {
    return (scope.single ? single_ : prefix_)[static_cast<size_t>(scope.space)];
  }
  void Post(const Ids& ids);
  void Wake(uint64_t id);
  void Remove(uint64_t id);

  Loop& loop_;
  uint64_t next_id_ = 1;
  std::map<uint64_t, Entry> waits_;
  std::array<Places, 2> single_;  // by space
  std::array<Places, 2> prefix_;
  uint64_t woken_ = 0;
  Lifetime lifetime_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_SCOPE_WAITS_H_
