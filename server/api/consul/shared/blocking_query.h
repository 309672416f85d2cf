// The life of a blocking query of Consul's API. A subclass only watches its data, and writes the answer.
//
// A query waits for a change or for the end of its time. It does not wait if its index is one that the
// cluster has never reached, because that is from another cluster, such as the Consul that cairn replaces.
// One that needs a quorum fails when the member has
// lost it (quorum_watch.h). A query beyond its user's limit of watches becomes a slow poll, because Consul's
// clients give up a lock after one failed read: it ignores changes for five seconds.
//
// Thread safety: the core loop's thread.
// Lifetime:      the connection owns a query until the query has taken its reply.
#ifndef CAIRN_SERVER_API_CONSUL_SHARED_BLOCKING_QUERY_H_
#define CAIRN_SERVER_API_CONSUL_SHARED_BLOCKING_QUERY_H_

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/quorum_watch.h"
#include "server/services/registry/registry.h"

namespace cairn::server {

// What the queries of one reader share. It outlives them.
struct BlockingQueries {
  Loop& loop;
  Registry& registry;
  std::function<storage::Revision()> revision;  // what this member has applied
  QuorumWatch::Age age;
  size_t most = 0;  // One more gets 429.
  size_t waiting = 0;
};

class BlockingQuery : public std::enable_shared_from_this<BlockingQuery> {
 public:
  virtual ~BlockingQuery();

  void Start(const ConsulQuery& query, HttpReply reply);

 protected:
  explicit BlockingQuery(std::shared_ptr<BlockingQueries> all) : all_(std::move(all)) {}

  virtual void Watch() = 0;
  // Reads the current data.
  virtual void Answer(HttpReply reply) = 0;
  virtual void Refuse(const absl::Status& status, HttpReply reply) { reply(ConsulError(status)); }

  // Returns a callback that does nothing once the query has ended. It ignores its arguments.
  auto WhileWaiting(std::function<void()> action) {
    return [weak = weak_from_this(), action = std::move(action)](auto... /*unused*/) {
      const auto self = weak.lock();
      if (self == nullptr || !self->is_waiting()) return;
      const std::function<void()> copy = action;  // It may destroy this callback.
      copy();
    };
  }
  bool is_waiting() const { return reply_.has_value(); }
  Caller caller() const { return reply_ ? reply_->caller() : Caller::Anonymous(); }
  void RequireQuorum();
  void End() { Answer(TakeReply()); }
  HttpReply TakeReply();

 private:
  void EndIfNeverReached(storage::Revision index);

  const std::shared_ptr<BlockingQueries> all_;
  std::optional<HttpReply> reply_;
  std::weak_ptr<std::shared_ptr<BlockingQuery>> owner_;  // the connection's pointer to this object
  std::optional<Holding> watch_;                         // A slow poll has none.
  std::unique_ptr<Timer> timer_;
  std::optional<QuorumWatch> quorum_;
};

// Returns the index for the answer to a query that has seen `seen`. Members remember removals for different
// times, so another one may have given a greater index. To a client, one that goes back means lost data.
inline storage::Revision IndexNotBelow(storage::Revision seen, storage::Revision index,
                                       storage::Revision now) {
  return seen <= now ? std::max(index, seen) : index;
}

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_SHARED_BLOCKING_QUERY_H_
