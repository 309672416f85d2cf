#include "tests/simulation/lock_history.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace cairn::sim {

void LockHistory::OnMemberStart(int64_t revision) {
  // It had flushed what its process did not live to tell.
  if (revision > std::max<int64_t>(applied_, 1)) incomplete_ = true;
}

void LockHistory::OnApplied(int64_t revision, const LockChanges& changes, absl::Duration now) {
  if (incomplete_) return;
  if (revision <= applied_) {
    const auto logged = log_.find(revision);
    if (changes != (logged == log_.end() ? LockChanges() : logged->second)) {
      Violate(absl::StrCat("two members apply different changes of locks at revision ", revision));
    }
    return;
  }
  applied_ = revision;
  if (changes.empty()) return;
  log_[revision] = changes;
  for (const std::string& id : changes.begun) {
    Session& session = sessions_[id];
    if (session.lives || session.has_ended) Violate(absl::StrCat("session ", id, " begins once more"));
    session.lives = true;
    session.has_creator = changes.creators.contains(id);
  }
  for (const std::string& id : changes.ended) {
    if (sessions_[id].has_creator != changes.creators.contains(id))
      Violate(absl::StrCat("session ", id, " and the record of its creator do not end together"));
    OnEnded(id, now);
  }
  for (const auto& [lock, state] : changes.locks) OnLock(lock, state, now);
  for (const auto& [lock, state] : locks_) {
    if (!state.holder.empty() && !sessions_[state.holder].lives) {
      Violate(absl::StrCat("lock ", lock, " is held at revision ", revision, " by session ", state.holder,
                           ", which does not live"));
    }
  }
}

void LockHistory::OnEnded(const std::string& id, absl::Duration now) {
  Session& session = sessions_[id];
  session.lives = false;
  session.has_ended = true;
  session.ended_at = now;
  if (!session.may_end && now < session.until) {
    Violate(absl::StrCat("session ", id, " ended at ", absl::FormatDuration(now), ", promised until ",
                         absl::FormatDuration(session.until)));
  }
}

void LockHistory::OnLock(const std::string& lock, const LockState& state, absl::Duration now) {
  const LockState before = std::exchange(locks_[lock], state);
  if (state.holder == before.holder) return;
  if (!before.holder.empty()) {
    const Session& former = sessions_[before.holder];
    if (!state.holder.empty()) {
      Violate(absl::StrCat("lock ", lock, " goes to ", state.holder, ", and ", before.holder, " holds it"));
    }
    if (!former.has_ended && !may_unlock_.contains({lock, before.holder})) {
      Violate(absl::StrCat("lock ", lock, " is taken from ", before.holder, ", whose session lives"));
    }
    if (former.has_ended) not_before_[lock] = now + former.lock_delay / (1 + terms_.clock_error);
  }
  if (state.holder.empty()) return;
  taken_.insert({lock, state.holder});
  if (!may_lock_.contains({lock, state.holder})) {
    Violate(absl::StrCat("lock ", lock, " is held by ", state.holder, ", who never asked for it"));
  }
  if (state.taken != before.taken + 1) {
    Violate(absl::StrCat("lock ", lock, " was taken ", state.taken, " times after ", before.taken));
  }
  if (now < not_before_[lock]) {
    Violate(absl::StrCat("lock ", lock, " is taken at ", absl::FormatDuration(now),
                         ", within its delay until ", absl::FormatDuration(not_before_[lock])));
  }
}

void LockHistory::AsksToBegin(const std::string& id, absl::Duration ttl, absl::Duration lock_delay) {
  Session& session = sessions_[id];
  session.ttl = ttl;
  session.lock_delay = lock_delay;
}

void LockHistory::Locked(const std::string& lock, const std::string& session) {
  if (!taken_.contains({lock, session})) {
    Violate(absl::StrCat("session ", session, " was told that it holds lock ", lock, ", and never had it"));
  }
}

bool LockHistory::IsOver(const std::string& session) const {
  const auto found = sessions_.find(session);
  return found != sessions_.end() && found->second.has_ended;
}

void LockHistory::Lives(const std::string& id, bool was_over, absl::Duration began) {
  Session& session = sessions_[id];
  if (was_over) {
    return Violate(absl::StrCat("a renewal of session ", id, " was acknowledged that began after its end"));
  }
  session.until = std::max(session.until, began + session.ttl / (1 + terms_.clock_error));
  if (session.has_ended && !session.may_end && session.ended_at < session.until) {
    Violate(absl::StrCat("session ", id, " was promised until ", absl::FormatDuration(session.until),
                         ", but had ended at ", absl::FormatDuration(session.ended_at)));
  }
}

void LockHistory::MayLive(const std::string& id, absl::Duration now) {
  Session& session = sessions_[id];
  session.may_live_until = now + session.ttl;
}

std::string LockHistory::CheckEnd(absl::Duration healed, absl::Duration now) const {
  if (incomplete_) return "";
  // As for leases: a leader is there within two election timeouts, and counts the whole TTL again at worst.
  const absl::Duration slack = 2 * terms_.election_timeout + absl::Milliseconds(1500);
  for (const auto& [id, session] : sessions_) {
    if (!session.lives) continue;
    const absl::Duration counted = std::max({session.until, session.may_live_until, healed + session.ttl});
    const absl::Duration due = counted * (1 + terms_.clock_error) + slack;
    if (due < now) {
      return absl::StrCat("session ", id, " still lives at ", absl::FormatDuration(now), ", and was due at ",
                          absl::FormatDuration(due));
    }
  }
  return "";
}

}  // namespace cairn::sim
