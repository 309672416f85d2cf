// What the ZooKeeper connections of one member share. The hub turns applied changes into watch events.
//
// The kernel reports a batch's changes before the results of its commands, and the store already shows the
// whole batch. The hub therefore queues the changes. A connection dispatches them up to each answer's zxid,
// and all of them before it reads the store. An event thus follows the answer that set its watch, and
// precedes every answer that shows the changed data.
//
// Thread safety: the core loop's thread. Deterministic given its dependencies.
// Lifetime:      the dependencies outlive the hub. The hub closes its connections when it ends.
// Survives a crash: nothing. Clients set their watches again when they reconnect.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_HUB_H_
#define CAIRN_SERVER_API_ZOOKEEPER_HUB_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/lifetime.h"
#include "common/log.h"
#include "server/api/zookeeper/strangers.h"
#include "server/api/zookeeper/traffic.h"
#include "server/api/zookeeper/watches.h"
#include "server/core/kernel/kernel.h"
#include "server/core/kernel/leader_needs.h"
#include "server/core/kernel/system_listener.h"
#include "server/loop/ports.h"
#include "server/telemetry/log_limiter.h"
#include "storage/auth/auth_table.h"
#include "storage/tables/zookeeper/node_writes.h"

namespace cairn::zookeeper {

class Connection;

struct HubOptions {
  absl::Duration min_session_timeout = absl::Seconds(4);
  absl::Duration max_session_timeout = absl::Seconds(40);
  size_t max_frame_bytes = (1 << 20) - 1;
  size_t max_watch_bytes = 256 << 20;               // of all connections
  uint32_t max_ephemerals = kDefaultMaxEphemerals;  // of one session
  absl::Duration login_timeout = absl::Minutes(5);
  absl::Duration election_timeout = absl::Seconds(1);
};

class Hub final : private server::SystemListener {
 public:
  struct Dependencies {
    server::Kernel& kernel;
    Caller member;  // opens, renews and ends the sessions
    Logger& log;
    std::function<const storage::AuthTable&()> users;
    std::function<int64_t()> unix_ms;
    std::function<std::string(size_t bytes)> random_bytes;  // for the passwords of sessions
  };

  Hub(const HubOptions& options, Dependencies dependencies);
  ~Hub() override;
  Hub(const Hub&) = delete;
  Hub& operator=(const Hub&) = delete;

  const HubOptions& options() const { return options_; }
  const Dependencies& dependencies() const { return dependencies_; }
  server::Kernel& kernel() const { return dependencies_.kernel; }
  HubStats& stats() { return stats_; }
  const std::map<ConnectionId, Connection*>& connections() const { return connections_; }
  const std::set<std::pair<int64_t, ConnectionId>>& sessions() const { return sessions_; }
  Watches& watches() { return watches_; }
  Strangers& strangers() { return strangers_; }

  // The zxid of this member's visible state.
  int64_t zxid() const { return kernel().store_status().revision().value() + zxid_base_; }
  // Says why this member takes no clients now. Empty if it takes them.
  std::string_view WhyNotServing() const;
  void CloseAll();

  // --- For connections ---
  ConnectionId Add(Connection* connection);
  void Remove(ConnectionId id, int64_t session);
  // The connection is closed when its session ends, or when the session's epoch passes the connection's.
  void Bind(ConnectionId id, int64_t session) { sessions_.emplace(session, id); }
  // May close connections, including this one, if the watches take too much memory.
  void AddWatch(ConnectionId id, std::string_view path, WatchKinds kind);
  // May close connections, including this one, if too many bytes wait for clients that do not read.
  void CountUnsent(ConnectionId id, size_t bytes);
  void Dispatch(int64_t up_to_zxid = std::numeric_limits<int64_t>::max());
  // Calls Connection::Resume() in a later iteration of the loop.
  void Wake(ConnectionId id);
  // Proposes as the member in a later iteration of the loop, because a listener must not propose.
  void ProposeLater(internal::Command command);
  // Proposes the end of a session at the time `at`, unless the leader has changed since `term`. A new leader
  // gives each session a whole timeout, so that its client can reconnect.
  void EndSessionAt(absl::Duration at, raft::Term term, internal::Command close);
  void LogDrop(std::string_view address, int64_t session, std::string_view why);
  // Logs each limit once a minute. `limit` is a constant text.
  void LogLimit(std::string_view address, int64_t session, std::string_view limit,
                std::string_view detail = {});

 private:
  // The changes of ZooKeeper's table in one revision.
  struct Changes {
    using Places = std::set<std::pair<std::string_view, size_t>>;
    // Each event's key and index. It is built on first use, because only deletions with watchers need it.
    const Places& places() const;

    int64_t zxid = 0;
    std::vector<storage::Event> events;
    mutable Places built_places;
  };

  void OnApplied(std::span<const storage::RevisionEvents> revisions) override;
  void OnStateLeaving() override;
  void OnStateReplaced() override;
  void SetOutOfService(std::string_view reason) override;

  void LoadZxidBase();
  void Schedule();
  void ResumeWoken();
  void DispatchSession(const storage::Event& event);
  void DispatchNode(const Changes& changes, size_t at);
  void Notify(const WatchEvent& event, int64_t zxid, absl::FunctionRef<std::string()> acl);
  std::string AclBeforeDeletion(const Changes& changes, size_t at);
  std::string AclOfParent(std::string_view parent, const Changes& changes, size_t at);

  const HubOptions options_;
  const Dependencies dependencies_;
  HubStats stats_;
  std::map<ConnectionId, Connection*> connections_;
  std::set<std::pair<int64_t, ConnectionId>> sessions_;
  ConnectionId last_id_ = 0;
  Watches watches_;
  std::map<ConnectionId, size_t> backlogs_;  // the unsent bytes of the connections that have unusually many
  Strangers strangers_;
  std::deque<Changes> queued_;
  std::vector<ConnectionId> woken_;
  bool scheduled_ = false;
  int64_t zxid_base_ = 0;
  std::string out_of_service_;
  server::LogLimiter drops_;
  std::map<std::string_view, server::LogLimiter> limits_;
  std::map<uint64_t, std::unique_ptr<server::Timer>> session_ends_;
  uint64_t last_session_end_ = 0;
  server::LeaderNeeds leader_needs_{kernel(), options_.election_timeout};
  std::unique_ptr<server::LeaderNeeds::Need> leader_need_;  // from the first connection on
  Lifetime lifetime_;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_HUB_H_
