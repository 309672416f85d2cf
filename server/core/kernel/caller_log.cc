#include "server/core/kernel/caller_log.h"

namespace cairn::server {

void CallerLog::Add(const Caller& caller, std::string_view user, bool tried_login, absl::Duration now) {
  const Route* route = caller.route();
  if (route == nullptr) return;
  constexpr size_t kMaxUserBytes = 256;  // Strangers choose the name of a login attempt.
  if (user.size() > kMaxUserBytes) user = "(a very long name)";
  key_.assign(caller.address()).append(" ").append(route->name).append(" ").append(user);
  if (const auto found = index_.find(key_); found != index_.end()) {
    found->second->last_seen = now;
    rows_.splice(rows_.begin(), rows_, found->second);
    return;
  }
  if (rows_.size() == kMaxRows) DropOldest();
  rows_.push_front({std::string(caller.address()), std::string(user), route->dialect->name, route->name,
                    tried_login, now, key_});
  index_.emplace(key_, rows_.begin());
}

void CallerLog::DropOldest() {
  complete_since_ = rows_.back().last_seen;
  index_.erase(rows_.back().key);
  rows_.pop_back();
}

const std::list<CallerLog::Row>& CallerLog::Rows(absl::Duration now) {
  while (!rows_.empty() && now - rows_.back().last_seen > kMaxAge) DropOldest();
  return rows_;
}

}  // namespace cairn::server
