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

#include "server/api/consul/catalog/read_view.h"
#include "server/api/consul/shared/blocking_query.h"
#include "server/api/shared/shared_answers.h"
#include "server/services/registry/catalog.h"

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
  using Composed = SharedAnswers<HttpResponse>::Shared;  // an answer's body and status
  // A read whose answer may be given.
  struct Due {
    std::shared_ptr<Read> read;
    cairn::v1::RegistryHeader header;
    bool stale = false;
    HttpReply reply;
    // Set once the answer is begun.
    std::optional<uint64_t> visible_id = std::nullopt;
    storage::Revision index = {};
    Composed answer = nullptr;
    Composed without_anonymous = nullptr;  // only if Visible::UsesAnonymous()
    int awaited = 0;                       // how many of these two the worker has yet to write
  };
  using DuePtr = std::shared_ptr<Due>;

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
  void AnswerInTurn(DuePtr due);
  void PostAnswers();
  void AnswerSome();
  // Answers the read, or lets it wait for the worker.
  void Respond(const DuePtr& due);
  // Sets `answer` for a caller who sees `visible`, now or when the worker has written it.
  void FindAnswer(const DuePtr& due, const Visible& visible, Composed Due::* answer);
  AnswerKey KeyOf(const Due& due, const Visible& visible) const;
  // Returns each instance that the answer can depend on.
  std::vector<CatalogInstancePtr> InputsOf(const Read& read) const;
  // The revision of the last change of what the answer depends on.
  storage::Revision IndexOf(const Read& read);
  storage::Revision NodesOfServiceChangedAt(RegistryScope service);

  const ConsulOptionsPtr options_;
  const std::shared_ptr<BlockingQueries> blocking_ = std::make_shared<BlockingQueries>(BlockingQueries{
      *options_->loop, *options_->registry, options_->revision, options_->age, options_->max_blocking});
  SharedAnswers<HttpResponse> answers_ = SharedAnswers<HttpResponse>(32 << 20);
  const std::shared_ptr<RenderedParts> parts_ = std::make_shared<RenderedParts>();
  std::deque<DuePtr> due_;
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
