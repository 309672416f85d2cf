// The callers that would be cut off if the cluster were closed. `cairn auth callers` shows them.
//
// Thread safety: the core loop's thread.
// Survives a crash: nothing.
#ifndef CAIRN_SERVER_CORE_KERNEL_CALLER_LOG_H_
#define CAIRN_SERVER_CORE_KERNEL_CALLER_LOG_H_

#include <algorithm>
#include <cstddef>
#include <list>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "server/access/caller.h"
#include "server/access/route.h"

namespace cairn::server {

class CallerLog {
 public:
  static constexpr size_t kMaxRows = 1000;
  static constexpr absl::Duration kMaxAge = absl::Hours(24);

  struct Row {
    std::string address;
    std::string user;
    std::string_view api;
    std::string call;
    bool tried_login;  // The caller sent `user` and a password while authentication was off.
    absl::Duration last_seen;
    std::string key;
  };

  // All times are those of Loop::Now().
  explicit CallerLog(absl::Duration now) : complete_since_(now) {}

  // Both methods ignore a caller without a route.
  void AddAnonymous(const Caller& caller, absl::Duration now) { Add(caller, caller.user(), false, now); }
  void AddLoginAttempt(const Caller& caller, std::string_view user, absl::Duration now) {
    Add(caller, user, true, now);
  }

  // The most recent row comes first.
  const std::list<Row>& Rows(absl::Duration now);
  // No caller since this time is missing.
  absl::Duration CompleteSince(absl::Duration now) const { return std::max(complete_since_, now - kMaxAge); }

 private:
  void Add(const Caller& caller, std::string_view user, bool tried_login, absl::Duration now);
  void DropOldest();

  std::list<Row> rows_;
  absl::flat_hash_map<std::string, std::list<Row>::iterator> index_;  // by Row::key
  std::string key_;                                                   // kept for its capacity
  absl::Duration complete_since_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_KERNEL_CALLER_LOG_H_
