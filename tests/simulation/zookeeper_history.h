// Checks what ZooKeeper's clients see against what the members apply. The simulator imports no tree, so a
// zxid is a revision.
//
// Rules:
//   - All members apply the same changes at a zxid. One request, one sweep or an expiry explains them.
//   - A connection's answers keep the order of its requests. Its applied writes form a prefix of its writes.
//   - An acknowledged write is in the log at its zxid. A refused write is nowhere.
//   - An answer matches the model at its zxid. A read after a sync shows all that was applied before the
//   sync.
//   - A session's zxids never fall, also across members.
//   - An event follows the answer that set its watch, and precedes every answer at or after its zxid. A
//     reconnect loses no event of a one-shot watch, unless a missing node was created and deleted again.
//   - A connection has no effect once its client has attached the session elsewhere.
//   - A session's end deletes all its ephemeral nodes in one zxid.
//   - A client trusts its session for two thirds of the timeout after each frame. The session does not expire
//     in that time, so a cut-off lock holder disconnects before a rival can win. As in ZooKeeper, no frame
//     promises more than a whole timeout after the client's own last packet.
//   - A session without a client expires once the faults have stopped.
//
// Thread safety: none.
#ifndef CAIRN_TESTS_SIMULATION_ZOOKEEPER_HISTORY_H_
#define CAIRN_TESTS_SIMULATION_ZOOKEEPER_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "common/zookeeper/requests.h"
#include "tests/simulation/zookeeper_tree.h"

namespace cairn::sim {

// What one revision changes.
struct ZkRevision {
  std::vector<ZkChange> nodes = {};
  std::set<int64_t> attached = {};  // sessions, including new ones
  std::set<int64_t> ended = {};
  bool operator==(const ZkRevision&) const = default;
};

struct ZkRequest {
  int32_t xid = 0;
  // Several operations form a multi, and have different paths. addWatch sets a recursive watch.
  std::vector<ZkOperation> operations;
};

struct ZkAnswer {
  int32_t xid = 0;
  int64_t zxid = 0;
  zookeeper::Code code = zookeeper::Code::kOk;     // of a multi: the error of its failed operation
  std::optional<std::string> text = std::nullopt;  // the data, or the path of a new node
  std::optional<std::set<std::string>> children = std::nullopt;
  std::optional<zookeeper::Stat> stat = std::nullopt;  // without times
};

struct ZkFrameTimes {
  absl::Duration sent;        // by the member
  absl::Duration last_input;  // when that member had last got bytes of the client
};

class ZooKeeperHistory {
 public:
  struct Terms {
    double clock_error = 0;  // No clock is wrong by a larger part.
    bool has_quota = false;  // Members may refuse a write for lack of space.
  };
  explicit ZooKeeperHistory(const Terms& terms) : terms_(terms) {}

  // --- Members ---
  // A member starts at this revision.
  void OnMemberStart(int64_t revision);
  void OnApplied(int64_t zxid, const ZkRevision& revision, absl::Duration now);

  // --- Clients ---
  // A handshake has succeeded. Returns the number of the connection.
  size_t Connected(int64_t session, absl::Duration timeout);
  void ToldExpired(int64_t session);
  // The client takes a frame as a sign that its session lives.
  void Heard(size_t connection, ZkFrameTimes times);
  void Sent(size_t connection, ZkRequest request);
  void Answered(size_t connection, const ZkAnswer& answer);
  void Notified(size_t connection, const ZkEvent& event);
  // The watches that the session's client holds. The paths are valid until the next call about the session.
  zookeeper::WatchLists WatchesOf(int64_t session) const;

  void Violate(std::string what) {
    if (violation_.empty() && !incomplete_) violation_ = std::move(what);
  }
  const std::string& violation() const { return violation_; }
  bool incomplete() const { return incomplete_; }
  // `held` has the sessions that clients still use. Clients give up no session after `healed`.
  std::string CheckEnd(const std::set<int64_t>& held, absl::Duration healed, absl::Duration now) const;
  uint64_t writes() const { return acknowledged_.size(); }
  uint64_t events() const { return events_; }
  uint64_t expiries() const { return expiries_; }

 private:
  enum class WatchKind : uint8_t { kData, kChildren, kRecursive };
  using WatchKey = std::pair<std::string, WatchKind>;
  struct Watch {
    size_t next = 0;  // in the tree's events; no earlier event is owed
    bool awaits_creation = false;
  };
  struct Session {
    absl::Duration timeout;
    absl::Duration attached_at;
    absl::Duration trusted_until;
    std::optional<absl::Duration> ended_at;
    bool asked_to_close = false;
    size_t connection = 0;  // the newest
    int64_t last_zxid = 0;
    int64_t synced_zxid = 0;
    std::map<WatchKey, Watch> watches;
  };
  struct Pending {
    ZkRequest request;
    int64_t applied_before = 0;  // by any member, when the request was sent
    bool applied = false;        // never set for a lone delete, which the log cannot tell from another
  };
  struct Connection {
    int64_t session = 0;
    std::deque<Pending> unanswered = {};
    bool restores_watches = false;       // setWatches has no answer yet.
    std::set<std::string> deleted = {};  // These nodes have had their event meanwhile.
  };

  bool judges() const { return violation_.empty() && !incomplete_; }
  zookeeper::Code Outcome(const ZkRequest& request, int64_t zxid) const;
  // True if the request, sent by `session`, makes exactly these changes at `zxid`.
  bool Explains(const ZkRequest& request, int64_t session, const std::vector<ZkChange>& changes,
                int64_t zxid) const;
  bool IsSweep(const std::vector<ZkChange>& changes, int64_t zxid, absl::Duration now) const;
  void CheckExpiry(int64_t zxid, const ZkRevision& revision, absl::Duration now);
  void CheckTrust(int64_t session);
  void CheckAuthor(int64_t zxid, const std::vector<ZkChange>& changes);
  void CheckPrefix(Connection& connection, size_t at, int64_t zxid);

  void CheckZxid(int64_t session, const ZkAnswer& answer);
  void CheckWrite(int64_t session, const ZkRequest& request, const ZkAnswer& answer);
  void CheckRead(const ZkOperation& read, const ZkAnswer& answer);
  void CheckContent(const std::string& path, const ZkAnswer& answer);

  // Returns the first event that the watch has not had, or null.
  const ZkEvent* Owed(const WatchKey& key, Watch& watch) const;
  void CheckNothingOwed(int64_t session, int64_t zxid);
  void AddWatch(Session& session, const ZkOperation& operation, const ZkAnswer& answer);
  void OnWatchesRestored(Connection& connection, int64_t zxid);
  // These two return false if no watch explains the event.
  bool TakeEvent(Session& session, const ZkEvent& event);
  bool TakeMissedEvent(Connection& connection, const ZkEvent& event);

  const Terms terms_;
  std::string violation_;
  bool incomplete_ = false;  // A revision was applied unseen, so nothing is judged any more.
  int64_t applied_ = 1;      // the highest zxid of any member
  std::map<int64_t, ZkRevision> log_;
  ZooKeeperTree tree_;
  std::map<int64_t, Session> sessions_;
  std::vector<Connection> connections_;
  std::set<int64_t> acknowledged_;
  uint64_t events_ = 0;
  uint64_t expiries_ = 0;
};

}  // namespace cairn::sim

#endif  // CAIRN_TESTS_SIMULATION_ZOOKEEPER_HISTORY_H_
