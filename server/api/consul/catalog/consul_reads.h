// Answers the reads of Consul's catalog, health and agent routes. A route only says what its answer depends
// on, and how to write it. The reader checks the rights, blocks, caches, and gives large answers to a worker.
//
// Reads are linearizable. Without a quorum, they use this member's data and say so in X-Consul-KnownLeader
// and X-Consul-LastContact, unless the query has ?consistent. With ?stale, they always use that data. A
// blocking query (?index=N&wait=T) waits until its own answer has changed after revision N. That includes the
// checks of the nodes that it shows.
//
// A read that names a service needs the right on that name. Lists and lookups by id leave out what the caller
// may not see (instance_rights.h).
//
// Thread safety: the core loop's thread. The routes keep the object alive.
#ifndef CAIRN_SERVER_API_CONSUL_CATALOG_CONSUL_READS_H_
#define CAIRN_SERVER_API_CONSUL_CATALOG_CONSUL_READS_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/consul/catalog/answer_cache.h"
#include "server/api/consul/catalog/read_view.h"
#include "server/api/consul/shared/blocking_query.h"

namespace cairn::server {

class ConsulReader final : public std::enable_shared_from_this<ConsulReader> {
 public:
  using Render = std::function<ConsulJson(const ConsulView& view)>;
  using Compose = std::function<HttpResponse(const ConsulView& view)>;
  // Whose nodes' checks an answer depends on.
  enum class NodesRead { kNone, kOfService, kAll };
  struct ReadKind {
    bool one_service = false;   // the path's rest names it; otherwise the answer depends on all
    bool of_caller = false;     // the answer is about the caller's node
    bool lists_caller = false;  // the answer lists all nodes, so the caller's too
    bool names_node = false;    // the path's rest names one
    bool lists_changes = false;
    NodesRead nodes = NodesRead::kNone;
    ConsulJson sample;  // of an entry, for ConsulFilter
    // If it is false for an instance, the answer does not depend on that one. Null counts as true.
    bool (*may_show)(const HttpRequest& request, const v1::Instance& instance) = nullptr;
  };

  explicit ConsulReader(ConsulOptionsPtr options) : options_(std::move(options)) {}

  void AddRead(HttpRouter& router, const std::string& path, Rule rule, const ReadKind& kind, Render render);
  // Lists the services that have changed after ?index, or null if this member cannot tell. Consul has no such
  // route, so its clients must compare all services.
  void AddChangedServices(HttpRouter& router, const std::string& path);
  // For answers that are not always JSON with status 200.
  HttpHandler ReadHandler(const ReadKind& kind, Compose compose);
  const std::shared_ptr<BlockingQueries>& blocking() const { return blocking_; }

 private:
  using Instance = v1::Instance;
  struct Read;
  class Held;
  // An answer's body and status. `waiting` is set until the worker has written them.
  struct Due;
  struct ComposedAnswer {
    HttpResponse response = {};
    std::vector<Due>* waiting = nullptr;
  };
  using Composition = std::shared_ptr<ComposedAnswer>;
  // A read whose answer may be given.
  struct Due {
    std::shared_ptr<Read> read;
    cairn::v1::RegistryHeader header;
    bool stale = false;
    HttpReply reply;
    // Set once the answer is begun.
    uint64_t visible_id = 0;
    storage::Revision index = {};
    Composition answer = nullptr;
    Composition without_anonymous = nullptr;  // only if Visible::UsesAnonymous()
  };
  // The reads that wait for one answer of the worker.
  struct Composing {
    Composition answer;
    std::vector<Due> waiting = {};
  };
  using ComposingKey = std::pair<AnswerCache::Question, storage::Revision>;

  void BeginRead(const HttpRequest& request, const ReadKind& kind, const Compose& compose, HttpReply reply);
  // Consul merges doubled slashes. They stay only if a service has them in its name.
  std::string ServiceInPath(const HttpRequest& request) const;
  // For a read of one service, returns a spelling that the caller may read, or else the one that it asked
  // for.
  std::string ReadableSpelling(const Caller& caller, const Read& read) const;
  // Refuses a caller who may not read the one service. For a list, returns what the list may show.
  absl::StatusOr<Visible> VisibleIn(const Caller& caller, const Read& read) const;
  void Answer(const std::shared_ptr<Read>& read, HttpReply reply, bool stale);
  void Refuse(const Read& read, const absl::Status& status, HttpReply reply);
  // Spreads answers over turns of the loop. One change may wake thousands, and they must not delay Raft.
  void AnswerInTurn(Due due);
  void PostAnswers();
  void AnswerSome();
  // Answers the read, or lets it wait for the worker.
  void Respond(Due due);
  // The answer for a caller who sees `visible`, from the cache if possible.
  Composition Composed(const Due& due, const Visible& visible);
  // Visits each instance that the answer can depend on, until `visit` returns false.
  void VisitInputs(const Read& read, const std::function<bool(const Instance&)>& visit) const;
  bool IsLarge(const Read& read) const;
  Composition ComposeOnWorker(const Due& due, const Visible& visible, AnswerCache::Question question);
  void OnComposed(const ComposingKey& key, HttpResponse response, const absl::Status& status);
  // The revision of the last change of what the answer depends on.
  storage::Revision IndexOf(const Read& read);
  storage::Revision NodesOfServiceChangedAt(RegistryScope service);

  const ConsulOptionsPtr options_;
  const std::shared_ptr<BlockingQueries> blocking_ = std::make_shared<BlockingQueries>(BlockingQueries{
      *options_->loop, *options_->registry, options_->revision, options_->age, options_->max_blocking});
  AnswerCache answers_;
  const std::shared_ptr<RenderedParts> parts_ = std::make_shared<RenderedParts>();
  std::map<ComposingKey, Composing> composing_;
  std::deque<Due> due_;
  bool answering_ = false;  // AnswerSome is posted, or runs
  // When the nodes of each service last changed. Each waiting query asks for that after a change of any
  // node's check. The map is bounded.
  struct NodesChanged {
    storage::Revision service, nodes;  // the revisions at the last lookup
    storage::Revision at;
  };
  std::map<std::string, NodesChanged> nodes_changed_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CATALOG_CONSUL_READS_H_
