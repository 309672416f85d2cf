// What Consul's clients saw of sessions and locks, and whether they may. What members apply to Consul's
// tables gives the order, as one log.
//
// Rules (a broken one is reported with the lock or session):
//   - all members apply the same at the same revision;
//   - a lock has one holder at most, whose session lives; it goes to another only after it was let go of, and
//     after the lock-delay if its holder's session had ended;
//   - a session does not end before its TTL counted from the begin of its last acknowledged renewal, unless
//     somebody asked for it; once nobody renews it and all faults have stopped it ends within bounds;
//   - the record of a session's creator is removed together with the session;
//   - no renewal is acknowledged that began after the session had ended.
//
// Thread safety: none.
#ifndef CAIRN_TESTS_SIMULATION_LOCK_HISTORY_H_
#define CAIRN_TESTS_SIMULATION_LOCK_HISTORY_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "absl/time/time.h"

namespace cairn::sim {

struct LockState {
  std::string holder;  // a session; empty: nobody
  uint64_t taken = 0;  // so often
  bool operator==(const LockState&) const = default;
};

// Of one revision.
struct LockChanges {
  std::map<std::string, LockState> locks;
  std::set<std::string> begun;  // sessions
  std::set<std::string> ended;
  std::set<std::string> creators = {};  // sessions whose record of the creator was written or deleted
  bool empty() const { return locks.empty() && begun.empty() && ended.empty(); }
  bool operator==(const LockChanges&) const = default;
};

class LockHistory {
 public:
  struct Terms {
    double clock_error = 0;  // no clock is wrong by a larger part
    absl::Duration election_timeout;
  };
  explicit LockHistory(const Terms& terms) : terms_(terms) {}

  // A member starts, and stands at `revision`: what nobody has told of until then is not known.
  void OnMemberStart(int64_t revision);
  // A member has applied a revision; `changes` may be empty.
  void OnApplied(int64_t revision, const LockChanges& changes, absl::Duration now);

  void AsksToBegin(const std::string& session, absl::Duration ttl, absl::Duration lock_delay);
  void AsksToEnd(const std::string& session) { sessions_[session].may_end = true; }
  void AsksToLock(const std::string& lock, const std::string& session) { may_lock_.insert({lock, session}); }
  void AsksToUnlock(const std::string& lock, const std::string& session) {
    may_unlock_.insert({lock, session});
  }
  // By an answer.
  void Locked(const std::string& lock, const std::string& session);
  bool IsOver(const std::string& session) const;
  // The session was begun, or renewed. `was_over`: when the call began.
  void Lives(const std::string& session, bool was_over, absl::Duration began);
  // A call that would renew it was over at `now`, whatever its answer was, if there was one.
  void MayLive(const std::string& session, absl::Duration now);

  void Violate(std::string what) {
    if (violation_.empty() && !incomplete_) violation_ = std::move(what);
  }
  const std::string& violation() const { return violation_; }
  bool incomplete() const { return incomplete_; }
  std::string CheckEnd(absl::Duration healed, absl::Duration now) const;
  uint64_t taken() const { return taken_.size(); }

 private:
  struct Session {
    absl::Duration ttl;
    absl::Duration lock_delay;
    bool lives = false;
    bool has_ended = false;
    bool may_end = false;
    bool has_creator = false;
    absl::Duration until;           // promised
    absl::Duration may_live_until;  // whatever else was asked for
    absl::Duration ended_at;
  };
  void OnEnded(const std::string& id, absl::Duration now);
  void OnLock(const std::string& lock, const LockState& state, absl::Duration now);

  const Terms terms_;
  std::string violation_;
  int64_t applied_ = 0;      // the highest revision applied by any member
  bool incomplete_ = false;  // something was applied that nobody told of: nothing is judged any more
  std::map<int64_t, LockChanges> log_;
  std::map<std::string, Session> sessions_;
  std::map<std::string, LockState> locks_;
  std::map<std::string, absl::Duration> not_before_;  // may a lock be taken
  std::set<std::pair<std::string, std::string>> may_lock_;
  std::set<std::pair<std::string, std::string>> may_unlock_;
  std::set<std::pair<std::string, std::string>> taken_;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_LOCK_HISTORY_H_
