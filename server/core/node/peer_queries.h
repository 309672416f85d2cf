// The questions of this member that other members have not answered yet, and the handlers of theirs.
//
// Thread safety: none; belongs to the core loop.
#ifndef CAIRN_SERVER_CORE_NODE_PEER_QUERIES_H_
#define CAIRN_SERVER_CORE_NODE_PEER_QUERIES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "server/core/kernel/member_queries.h"
#include "server/loop/ports.h"

namespace cairn::server {

class PeerQueries final : public MemberQueries {
 public:
  // False: there is no connection.
  using Send = std::function<bool(raft::NodeId to, PeerQuery query)>;

  PeerQueries(Loop& loop, uint64_t first_call_id, Send send)
      : loop_(loop), send_(std::move(send)), next_call_id_(first_call_id) {}

  void SetHandler(QueryKind kind, Handler handler) override;
  void Ask(raft::NodeId member, QueryKind kind, std::string question, absl::Duration time_limit,
           Done done) override;

  // What to say to another member's question.
  PeerQueryAnswer Answer(const PeerQuery& query) const;
  void OnAnswer(raft::NodeId from, PeerQueryAnswer answer);
  void OnPeerDown(raft::NodeId peer);
  // Answers all that wait, and takes no more.
  void Stop();

 private:
  struct Call {
    raft::NodeId member;
    Done done;
    std::unique_ptr<Timer> timer;
  };
  void Fail(uint64_t call_id, absl::Status why);

  Loop& loop_;
  const Send send_;
  uint64_t next_call_id_;
  bool stopped_ = false;
  std::map<QueryKind, Handler> handlers_;
  std::map<uint64_t, Call> calls_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_CORE_NODE_PEER_QUERIES_H_
