#include "server/api/consul/catalog/consul_reads.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/api/consul/catalog/instance_snapshot.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/services/registry/nodes.h"

namespace cairn::server {
namespace {

constexpr size_t kMostNodesChanged = 1'000;
// A worker writes an answer that needs more new JSON than this, beside its cached parts.
constexpr size_t kMaxNewBytesOnLoop = 512 << 10;
// A pattern in a filter can take far longer for each byte than writing JSON does.
constexpr size_t kFilterSlowdown = 32;
constexpr absl::Duration kAnswersSlice = absl::Milliseconds(2);

// True for the parameters that do not change the answer's body.
bool IsBesideQuestion(const std::pair<std::string, std::string>& parameter) {
  const std::string& name = parameter.first;
  return name == "index" || name == "wait" || name == "stale" || name == "consistent" || name == "token";
}

// The result points into the argument.
storage::Need NeedToReadService(const std::string& service) {
  return storage::Need::Service(internal::SERVICE_READ, "default", service);
}

ConsulJson ChangedServicesJson(const Registry& registry, storage::Revision after, storage::Revision newest,
                               const Visible& visible) {
  if (after == storage::Revision() || after > newest) return nullptr;
  std::optional<std::vector<std::string>> names = registry.ServicesChangedAfter("default", after);
  if (!names.has_value()) return nullptr;
  std::erase_if(*names, [&](const std::string& name) { return !visible.Service("default", name); });
  return *names;
}

}  // namespace

// One read: what was asked and how it is answered.
struct ConsulReader::Read {
  // Makes the body and the status, on any thread.
  HttpResponse Write(const InstanceSource& registry, bool has_auth, const Visible& visible, uint64_t rebuilds,
                     ConsulBudget& budget) const {
    HttpResponse response = compose({registry, options->datacenter, options->name, options->callers, has_auth,
                                     request, filter, visible, *parts, rebuilds, budget});
    if (scope.service.empty()) return response;
    RegistryScope troubled = scope;
    troubled.only_troubled = true;
    registry.Visit(troubled, [&](const Instance& instance) {
      const bool is_degraded = instance.held() && visible.Service(scope.name_space, instance.service());
      if (is_degraded) response.headers.emplace_back("X-Cairn-Degraded", "true");
      return !is_degraded;
    });
    return response;
  }

  ConsulOptionsPtr options;
  HttpRequest request;
  std::optional<std::string> node_in_path;  // as asked for; `request.below` gets its stored name
  RegistryScope scope;
  NodesRead nodes = NodesRead::kNone;
  Compose compose;
  ConsulFilter filter;
  decltype(ReadKind::may_show) may_show = nullptr;
  std::shared_ptr<RenderedParts> parts;
  bool of_caller = false;
  bool lists_caller = false;
  bool lists_changes = false;
  bool stale = false;
  bool consistent = false;
  storage::Revision after;  // 0: it does not wait
};

class ConsulReader::Held final : public BlockingQuery {
 public:
  Held(std::shared_ptr<ConsulReader> reader, std::shared_ptr<Read> read)
      : BlockingQuery(reader->blocking_), reader_(std::move(reader)), read_(std::move(read)) {}

 private:
  void Watch() override {
    // The call remembers what its list may show, and the server ends the call when that narrows.
    if (read_->scope.service.empty()) reader_->options_->visible_services(caller());
    if (read_->consistent) RequireQuorum();
    WatchNodes();
    if (!is_waiting()) return;
    services_ = reader_->options_->registry->WaitForChange(
        read_->scope, read_->after, absl::InfiniteDuration(), WhileWaiting([this] { End(); }));
  }

  // Any node wakes the query. If that is none of this service's, it goes on waiting.
  void WatchNodes() {
    if (reader_->IndexOf(*read_) > read_->after) return End();
    if (read_->nodes == NodesRead::kNone) return;
    Registry& registry = *reader_->options_->registry;
    const RegistryScope nodes{kConsulNodes, ""};
    nodes_ = registry.WaitForChange(nodes, registry.ChangedAt(nodes), absl::InfiniteDuration(),
                                    [again = WhileWaiting([this] { WatchNodes(); })](bool changed) {
                                      if (changed) again();
                                    });
  }

  void Answer(HttpReply reply) override { reader_->Answer(read_, std::move(reply), read_->stale); }
  void Refuse(const absl::Status& status, HttpReply reply) override {
    reader_->Refuse(*read_, status, std::move(reply));
  }

  const std::shared_ptr<ConsulReader> reader_;
  const std::shared_ptr<Read> read_;
  std::unique_ptr<Registry::Wait> services_;
  std::unique_ptr<Registry::Wait> nodes_;
};

void ConsulReader::AddRead(HttpRouter& router, const std::string& path, Rule rule, const ReadKind& kind,
                           Render render) {
  router.Add("GET", path, rule, ReadHandler(kind, [render = std::move(render)](const ConsulView& view) {
               return ConsulAnswer(render(view));
             }));
}

void ConsulReader::AddChangedServices(HttpRouter& router, const std::string& path) {
  router.Add("GET", path, Rule::kServiceList, ReadHandler({.lists_changes = true, .sample = {}}, nullptr));
}

HttpHandler ConsulReader::ReadHandler(const ReadKind& kind, Compose compose) {
  return [reader = shared_from_this(), kind, compose = std::move(compose)](const HttpRequest& request,
                                                                           HttpReply reply) {
    reader->BeginRead(request, kind, compose, std::move(reply));
  };
}

void ConsulReader::BeginRead(const HttpRequest& request, const ReadKind& kind, const Compose& compose,
                             HttpReply reply) {
  ConsulQuery query;
  if (auto refused = ParseConsulQuery(request, options_->datacenter, *options_->random, &query)) {
    return reply(*std::move(refused));
  }
  // An empty name would mean all services.
  if (kind.one_service && request.below.empty())
    return reply(HttpResponse::Text(400, "Missing service name\n"));
  auto read = std::make_shared<Read>();
  if (!query.filter.empty()) {
    absl::StatusOr<ConsulFilter> filter = ConsulFilter::Parse(query.filter, kind.sample);
    if (!filter.ok()) return reply(ConsulError(filter.status()));
    read->filter = *std::move(filter);
  }
  read->options = options_;
  read->request = request;
  if (!kind.of_caller && kind.one_service) read->request.below = ServiceInPath(request);
  if (kind.names_node) read->node_in_path = request.below;
  // Consul's catalog ignores the case of a name, and its agent does not.
  read->scope = {"default", kind.one_service ? read->request.below : "", /*ignores_case=*/!kind.of_caller};
  read->nodes = kind.nodes;
  const bool may_select_nodes = !kind.of_caller && (HasQuery(request, "node-meta") || !query.filter.empty());
  if (may_select_nodes) read->nodes = kind.one_service ? NodesRead::kOfService : NodesRead::kAll;
  read->compose = compose;
  read->may_show = kind.may_show;
  read->parts = parts_;
  read->lists_caller = kind.lists_caller;
  read->lists_changes = kind.lists_changes;
  read->of_caller = kind.of_caller;
  read->stale = query.stale;
  read->consistent = query.consistent;
  read->after = storage::Revision(query.index);
  if (query.index == 0) return Answer(read, std::move(reply), query.stale);
  std::vector<storage::OwnedNeed> needs;
  if (kind.one_service) needs.emplace_back(NeedToReadService(ReadableSpelling(reply.caller(), *read)));
  options_->authorize(
      reply.caller(), std::move(needs),
      [self = shared_from_this(), read, query, reply = std::move(reply)](const absl::Status& status) mutable {
        if (!status.ok()) return reply(ConsulError(status));
        std::make_shared<Held>(self, read)->Start(query, std::move(reply));
      });
}

std::string ConsulReader::ServiceInPath(const HttpRequest& request) const {
  if (!HasDoubledSlashes(request) || !options_->registry->Spellings("default", request.below).empty())
    return request.below;
  const std::string merged = MergedKeyOf(request);
  return merged.empty() ? request.below : merged;
}

std::string ConsulReader::ReadableSpelling(const Caller& caller, const Read& read) const {
  const std::string& asked = read.scope.service;
  if (!read.scope.ignores_case || options_->allows(caller, NeedToReadService(asked))) return asked;
  for (const std::string& name : options_->registry->Spellings(read.scope.name_space, asked)) {
    if (options_->allows(caller, NeedToReadService(name))) return name;
  }
  return asked;
}

absl::StatusOr<Visible> ConsulReader::VisibleIn(const Caller& caller, const Read& read) const {
  if (read.scope.service.empty()) return options_->visible_services(caller);
  const std::string readable = ReadableSpelling(caller, read);
  if (absl::Status status = options_->check(caller, NeedToReadService(readable)); !status.ok()) return status;
  // Callers share one answer unless it has instances of another spelling.
  const std::vector<std::string> spellings = options_->registry->Spellings(read.scope.name_space, readable);
  const bool has_others =
      std::ranges::any_of(spellings, [&](const std::string& name) { return name != readable; });
  return read.scope.ignores_case && has_others ? options_->visible_services(caller) : Visible();
}

storage::Revision ConsulReader::IndexOf(const Read& read) {
  const Registry& registry = *options_->registry;
  const storage::Revision index = registry.ChangedAt(read.scope);
  switch (read.nodes) {
    case NodesRead::kAll:
      return std::max(index, registry.ChangedAt({kConsulNodes, ""}));
    case NodesRead::kOfService:
      return std::max(index, NodesOfServiceChangedAt(read.scope));
    case NodesRead::kNone:
      break;
  }
  return index;
}

storage::Revision ConsulReader::NodesOfServiceChangedAt(RegistryScope service) {
  service.ignores_case = true;  // All reads of this name share one entry.
  const Registry& registry = *options_->registry;
  const storage::Revision at_service = registry.ChangedAt(service);
  const storage::Revision at_nodes = registry.ChangedAt({kConsulNodes, ""});
  if (at_nodes <= at_service) return at_nodes;  // The service's own change is the later one anyway.
  const bool is_full = nodes_changed_.size() >= kMostNodesChanged;
  if (is_full && !nodes_changed_.contains(service.service)) nodes_changed_.clear();
  NodesChanged& known = nodes_changed_[service.service];
  if (known.service == at_service && known.nodes == at_nodes) return known.at;
  known = {at_service, at_nodes, {}};
  registry.Visit(service, [&](const Instance& instance) {
    known.at = std::max(known.at, registry.ChangedAt({kConsulNodes, NodeOf(instance)}));
    return true;
  });
  return known.at;
}

void ConsulReader::Answer(const std::shared_ptr<Read>& read, HttpReply reply, bool stale) {
  stale = stale || (!read->consistent && options_->leader_is_lost());
  cairn::v1::ReadOptions options;
  options.set_stale(stale);
  options_->registry->Barrier(
      reply.caller(), options,
      [self = shared_from_this(), read, stale,
       reply = std::move(reply)](absl::StatusOr<cairn::v1::RegistryHeader> header) mutable {
        const bool failed = absl::IsUnavailable(header.status()) || absl::IsDeadlineExceeded(header.status());
        // Where there is a leader, this member is behind: what it has is no answer.
        if (failed && !self->options_->leader() && !stale && !read->consistent) {
          return self->Answer(read, std::move(reply), /*stale=*/true);
        }
        if (header.ok())
          return self->AnswerInTurn(
              std::make_shared<Due>(Due{read, *std::move(header), stale, std::move(reply)}));
        self->Refuse(*read, header.status(), std::move(reply));
      });
}

void ConsulReader::Refuse(const Read& read, const absl::Status& status, HttpReply reply) {
  // The index tells when the service has changed.
  const absl::Status allowed = VisibleIn(reply.caller(), read).status();
  if (!allowed.ok()) return reply(ConsulError(allowed));
  HttpResponse refused = ConsulError(status);
  AddConsulHeaders(IndexOf(read), static_cast<bool>(options_->leader()), 0, &refused);
  reply(std::move(refused));
}

void ConsulReader::AnswerInTurn(DuePtr due) {
  due_.push_back(std::move(due));
  if (!std::exchange(answering_, true)) PostAnswers();
}

void ConsulReader::PostAnswers() {
  options_->loop->Post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->AnswerSome();
  });
}

void ConsulReader::AnswerSome() {
  const absl::Duration end = options_->loop->Now() + kAnswersSlice;
  do {
    const DuePtr due = std::move(due_.front());
    due_.pop_front();
    if (options_->registry->ready()) {
      Respond(due);
    } else {
      Answer(due->read, std::move(due->reply), due->stale);  // the state has been replaced since
    }
  } while (!due_.empty() && options_->loop->Now() < end);
  answering_ = !due_.empty();
  if (answering_) PostAnswers();
}

std::vector<CatalogInstancePtr> ConsulReader::InputsOf(const Read& read) const {
  const Registry& registry = *options_->registry;
  std::vector<CatalogInstancePtr> inputs;
  const std::function<bool(const Instance&)> one = [&](const Instance& instance) {
    inputs.push_back(registry.FindInstance(instance.namespace_(), instance.service(), instance.id()));
    return true;
  };
  if (read.of_caller) {
    for (const std::string& node : {options_->callers.Of(read.request).node, read.request.below}) {
      for (const char* name_space : {"default", kConsulNodes}) registry.VisitNode(name_space, node, one);
    }
    // One held instance on another node adds a header.
    if (!read.scope.service.empty()) {
      registry.Visit(read.scope, [&](const Instance& instance) {
        if (instance.held()) one(instance);
        return !instance.held();
      });
    }
  } else if (!read.scope.service.empty() || read.may_show != nullptr) {
    const auto is_needed = [&read](const Instance& instance) {
      return read.may_show == nullptr || instance.held() || read.may_show(read.request, instance);
    };
    // An answer repeats the node's record for each instance on that node.
    registry.Visit(read.scope, [&](const Instance& instance) {
      if (!is_needed(instance)) return true;
      registry.VisitNode(kConsulNodes, NodeOf(instance), one);
      return one(instance);
    });
    if (!read.scope.service.empty()) return inputs;
    // The right on one of its services shows a node.
    registry.Visit({kConsulNodes, ""}, [&](const Instance& record) {
      if (!is_needed(record)) return true;
      for (const char* name_space : {"default", kConsulNodes})
        registry.VisitNode(name_space, NodeOf(record), one);
      return one(record);
    });
  } else {
    for (const char* name_space : {"default", kConsulNodes}) registry.Visit({name_space, ""}, one);
  }
  return inputs;
}

AnswerKey ConsulReader::KeyOf(const Due& due, const Visible& visible) const {
  const Read& read = *due.read;
  std::string node =
      read.of_caller || read.lists_caller ? options_->callers.Of(read.request).node : std::string();
  // Callers whose nodes are in the catalog anyway share one answer.
  if (read.lists_caller && FindNodeAddress(*options_->registry, node)) node.clear();
  AnswerKey key{absl::StrCat(visible.id(), " "),
                absl::StrCat(options_->registry->rebuilds(), " ", due.index.value())};
  key.Add(read.request.path);
  key.Add(node);
  for (const auto& parameter : read.request.query) {
    if (IsBesideQuestion(parameter)) continue;
    key.Add(parameter.first);
    key.Add(parameter.second);
  }
  return key;
}

void ConsulReader::FindAnswer(const DuePtr& due, const Visible& visible, Composed Due::* answer) {
  const std::shared_ptr<const Read> read = due->read;
  const Registry& registry = *options_->registry;
  Composed& found = (*due).*answer;
  if (read->lists_changes) {
    found = std::make_shared<HttpResponse>(
        ConsulAnswer(ChangedServicesJson(registry, read->after, due->index, visible)));
    return;
  }
  AnswerKey key = KeyOf(*due, visible);
  found = answers_.Find(key);
  if (found != nullptr) return;
  SharedAnswers<HttpResponse>::Done done = [self = shared_from_this(), due, answer](const auto& written) {
    (*due).*answer = written.ok() ? *written : std::make_shared<HttpResponse>(ConsulError(written.status()));
    // A refusal can come at once. Respond() then counts this answer as found.
    if (due->awaited > 0 && --due->awaited == 0) self->AnswerInTurn(due);
  };
  const Caller caller = due->reply.WaitingCaller();
  if (answers_.Join(key, caller, done)) return;

  const bool has_auth = options_->auth_table().enabled();
  ConsulBudget budget;
  if (options_->worker != nullptr)
    budget.bytes = kMaxNewBytesOnLoop / (read->filter.IsAll() ? 1 : kFilterSlowdown);
  HttpResponse response = read->Write(registry, has_auth, visible, registry.rebuilds(), budget);
  if (!budget.is_exceeded) {
    found = answers_.Keep(std::move(key), std::move(response));
    return;
  }
  std::vector<CatalogInstancePtr> inputs = InputsOf(*read);
  const size_t bytes = inputs.size() * sizeof(CatalogInstancePtr);
  auto write = [read, visible, has_auth, rebuilds = registry.rebuilds(),
                inputs = std::move(inputs)]() mutable {
    ConsulBudget unlimited;
    return read->Write(InstanceSnapshot(std::move(inputs)), has_auth, visible, rebuilds, unlimited);
  };
  answers_.WriteOnWorker(*options_->worker,
                         {std::move(key), caller, bytes, read->scope.service, std::move(write)},
                         std::move(done));
}

void ConsulReader::Respond(const DuePtr& due) {
  // The rights are checked again after each wait for the worker.
  const absl::StatusOr<Visible> visible = VisibleIn(due->reply.caller(), *due->read);
  if (!visible.ok()) return due->reply(ConsulError(visible.status()));
  if (std::exchange(due->visible_id, visible->id()) != visible->id()) {
    if (due->read->node_in_path) {
      // A worker may still use the old object.
      due->read = std::make_shared<Read>(*due->read);
      due->read->request.below = StoredNodeName(*options_->registry, *due->read->node_in_path);
    }
    due->index = IndexOf(*due->read);
    due->without_anonymous = nullptr;
    FindAnswer(due, visible->Untracked(), &Due::answer);
    if (visible->UsesAnonymous()) FindAnswer(due, visible->WithoutAnonymous(), &Due::without_anonymous);
    due->awaited = (due->answer == nullptr ? 1 : 0) +
                   (visible->UsesAnonymous() && due->without_anonymous == nullptr ? 1 : 0);
    if (due->awaited > 0) return;
  }
  if (due->without_anonymous != nullptr && visible->UsesAnonymous() &&
      due->without_anonymous->content() != due->answer->content())
    visible->NoteAnonymous();
  HttpResponse response = *due->answer;
  AddConsulHeaders(IndexNotBelow(due->read->after, due->index, storage::Revision(due->header.revision())),
                   static_cast<bool>(options_->leader()), due->header.age_ms(), &response);
  due->reply(std::move(response));
}

}  // namespace cairn::server
