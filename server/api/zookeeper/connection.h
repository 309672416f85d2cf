// One connection of a ZooKeeper client. It answers the requests in their order.
//
// A connection has at most one command in the log's queue, because the queue can lose one command and commit
// the next. The requests that arrive meanwhile form the next command, and so share a sync. An unknown outcome
// closes the connection.
//
// The methods are in five files:
//   connection.cc   input, output and the order of requests
//   handshake.cc    sessions and logins
//   commands.cc     requests that go through the log
//   local_reads.cc  requests that this member answers
//   user_limits.cc  the limits of the client's user
//
// Thread safety: the core loop's thread. Deterministic given the hub and the link.
// Lifetime:      the link owns the connection. A closed connection uses neither the link nor the hub.
#ifndef CAIRN_SERVER_API_ZOOKEEPER_CONNECTION_H_
#define CAIRN_SERVER_API_ZOOKEEPER_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/lifetime.h"
#include "common/zookeeper/requests.h"
#include "proto/internal/zookeeper_records.pb.h"
#include "server/api/zookeeper/client_access.h"
#include "server/api/zookeeper/hub.h"
#include "server/api/zookeeper/inbox.h"
#include "server/api/zookeeper/link.h"
#include "server/api/zookeeper/session_lease.h"
#include "server/api/zookeeper/traffic.h"

namespace cairn::zookeeper {

class Connection {
 public:
  Connection(Hub& hub, Link& link, Peer peer);
  ~Connection() { Close(); }
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // --- For the link ---
  void OnInput(std::string_view bytes);
  // False while enough requests wait. The link should then stop reading until ResumeInput().
  bool wants_input() const { return !is_closed() && !inbox_.IsFull(); }
  // The requests that have arrived still take effect, and then the connection closes.
  void OnEndOfInput();
  void OnSent() { Resume(); }
  // The session stays, so that its client can attach it elsewhere.
  void Close();
  bool is_closed() const { return phase_ == Phase::kClosed; }

  // --- For the hub ---
  // Answers the requests that can be answered now, and sends the output.
  void Resume();
  // Closes the connection with a line in the log.
  void Drop(std::string_view why);
  void Notify(const WatchEvent& event, int64_t zxid);
  // `epoch` is 0 if the session has ended.
  void OnSessionChanged(uint64_t epoch);

  // --- For reports ---
  const ClientAccess& access() const { return access_; }
  int64_t session() const { return session_.id; }  // 0 before the handshake has ended
  absl::Duration timeout() const { return session_.timeout; }
  const ConnectionStats& stats() const { return stats_; }
  bool is_waiting() const { return waiting_; }  // A request waits for the cluster or the disk.

 private:
  enum class Phase : uint8_t {
    kOpen,
    kInputEnded,  // The last requests run.
    kEnding,      // The connection closes once its output is sent.
    kClosed,
  };

  struct Session {
    enum class Origin : uint8_t { kOpenedHere, kResumed };

    int64_t id = 0;
    uint64_t epoch = 0;
    absl::Duration timeout;
    Origin origin = Origin::kResumed;
    bool is_closing = false;  // The client has asked for the end.
    uint64_t stranger_place = 0;
    std::optional<SessionLease> lease;
  };

  // How far the first request of the inbox has come.
  struct FirstRequest {
    bool synced = false;
    bool asked_gate = false;
    bool asked_limiter = false;
    bool lacks_space = false;
    int disk_waits = 0;
    size_t restored_watches = 0;  // of a setWatches
  };

  // The connection's share of the loop's time.
  struct Turn {
    bool is_scheduled = false;
    bool is_running = false;
    bool has_read_much = false;  // The last request may have read many nodes, so it ends this turn.
  };

  // While the user's limiter delays requests, the client's pings wait behind them.
  struct Delays {
    std::unique_ptr<server::Timer> timer;
    bool is_waiting = false;
    bool has_waited = false;  // since the timer was set
  };

  // --- connection.cc
  server::Kernel& kernel() const { return hub_.kernel(); }
  bool takes_requests() const { return phase_ == Phase::kOpen || phase_ == Phase::kInputEnded; }
  size_t Unsent() const { return output_.size() + link_.unsent(); }
  // Returns false if the first frame is incomplete.
  bool Step();
  void Handle(const Request& request);
  // Removes the first frame from the input, because it has its answer.
  void Consume();
  void Answer(int32_t xid, Code code);
  void Flush();
  void EndAfterOutput();
  void Wake();
  // Holds back the requests until the returned callback has run `then`. The callback may run inside the
  // kernel, where the store is ahead of the results, so the requests continue in a later iteration.
  template <typename Then>
  auto Await(Then then) {
    waiting_ = true;
    return lifetime_.Guard([this, then = std::move(then)](auto&&... results) mutable {
      waiting_ = false;
      then(std::forward<decltype(results)>(results)...);
      Wake();
    });
  }
  // Passes a linearizable barrier, after which the first request is handled again with `synced` set.
  void Sync();

  // --- handshake.cc
  void Handshake(std::string_view frame);
  bool TakeStrangersPlace(bool resumes);
  void ProposeSession(const ConnectRequest& request, const std::string& password, internal::Command command);
  void OnSession(const internal::ZooKeeperResult& result, const ConnectResponse& response, bool is_new,
                 absl::Duration proposed);
  void RefuseSession(bool has_read_only_flag);
  void Authenticate(const Request& request);
  void LogInByToken(int32_t xid, std::string_view user, std::string_view token);
  void FailAuthentication(int32_t xid, std::string_view why);
  void SetCaller(const Caller& caller);
  // Returns true if the caller may go on with the request. Otherwise the request waits or has its refusal.
  bool Admit(const Request& request);
  void CloseSession(int32_t xid);
  // Ends the session of a closed connection, now or later, unless the session's lease does that in time.
  void LeaveSession(bool was_ending);
  internal::Command CloseCommand() const;

  // --- commands.cc
  // The first frames of the input, up to the last write that may join this command.
  std::string_view NextBatch();
  void ProposeRequests();
  void OnRequestsDone(const storage::Result& result, size_t batch_bytes);
  void LogLimit(internal::ZooKeeperResult::Limit limit);
  void TakeAnswers(std::string_view answers, size_t batch_bytes);
  // Returns nothing after a failure, which closes the connection.
  std::optional<internal::ZooKeeperResult> ResultOf(const storage::Result& result);

  // --- local_reads.cc
  // Runs `read` on this member's state. Returns false if the request must be handled again later.
  bool ReadState(absl::FunctionRef<void(storage::TableReader&)> read);
  // Answers by `read`. Returns nothing if the request must be handled again later.
  std::optional<Code> AnswerByRead(int32_t xid,
                                   absl::FunctionRef<Code(storage::TableReader&, JuteWriter&)> read);
  void ReadOne(const Request& request);
  void ReadMany(const Request& request);
  void ListEphemerals(const Request& request);
  void AnswerSync(const Request& request);
  void TellIdentities(int32_t xid);
  void WatchAfterRead(const Operation& read, Code code);
  void SetWatches(const Request& request);
  void AddWatch(const Request& request);
  void RemoveWatches(const Request& request);

  // --- user_limits.cc
  // Returns true if the first request must wait.
  bool IsDelayed(Op op);
  void ReassureLater();
  // Keeps the session of a client alive whose pings wait.
  void Reassure();
  // Sets a watch. That may close this connection or another one.
  void Watch(std::string_view path, WatchKinds kind);

  Hub& hub_;
  Link& link_;
  const ConnectionId id_;
  Phase phase_ = Phase::kOpen;
  ClientAccess access_;
  Session session_;
  Inbox inbox_;
  FirstRequest first_;
  size_t single_bytes_ = 0;  // Each request within this many bytes of the inbox gets a command of its own.
  bool waiting_ = false;
  Turn turn_;
  Delays delays_;
  std::string output_;
  size_t unsent_event_bytes_ = 0;  // an upper bound
  ConnectionStats stats_;
  Lifetime lifetime_;
};

}  // namespace cairn::zookeeper

#endif  // CAIRN_SERVER_API_ZOOKEEPER_CONNECTION_H_
