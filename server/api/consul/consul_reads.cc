#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/api/consul/consul_checks.h"
#include "server/api/consul/consul_door.h"
#include "server/api/consul/node_checks.h"

namespace cairn::server {
namespace {

constexpr size_t kMostNodesChanged = 1'000;
constexpr absl::Duration kAnswersSlice = absl::Milliseconds(2);

bool HasTags(const cairn::v1::Instance& instance, const HttpRequest& request) {
  for (const auto& [name, value] : request.query) {
    if (name != "tag" || value.empty()) continue;
    if (std::find(instance.tags().begin(), instance.tags().end(), value) == instance.tags().end())
      return false;
  }
  return true;
}

// An instance that is held is given out as if it had not failed (storage/tables/registry/service_floor.h).
// Its checks have to agree: clients that judge by them would drop it.
void ShowAsHeld(const cairn::v1::Instance& instance, ConsulJson* check) {
  const std::string_view shown = StatusOf(instance.state());
  const std::string status = (*check)["Status"].get<std::string>();
  if (status == "passing" || status == shown) return;
  const std::string output = (*check)["Output"].get<std::string>();
  (*check)["Output"] = absl::StrCat("held: really ", status,
                                    ", but too many instances of the service fail at once to be believed",
                                    output.empty() ? "" : ": ", output);
  (*check)["Status"] = std::string(shown);
}

// With the checks of its node.
ConsulJson HealthJson(const cairn::v1::Instance& instance, const NodeChecks::Found& node) {
  ConsulJson checks = ConsulJson::array();
  for (ConsulJson& check : ChecksJson(instance)) {
    if (instance.held()) ShowAsHeld(instance, &check);
    checks.push_back(std::move(check));
  }
  for (const ConsulJson& check : node.checks) checks.push_back(check);
  return {
      {"Node", NodeJson(instance)}, {"Service", AgentServiceJson(instance)}, {"Checks", std::move(checks)}};
}

void AddIf(const ConsulFilter& filter, ConsulJson&& entry, ConsulJson* list) {
  if (filter.Takes(entry)) list->push_back(std::move(entry));
}

// Of how long to wait and how fresh to be: the answer shows nothing of it.
bool IsOfWaiting(const std::pair<std::string, std::string>& parameter) {
  const std::string& name = parameter.first;
  return name == "index" || name == "wait" || name == "stale" || name == "consistent";
}

}  // namespace

// One read: what was asked and how it is answered.
struct ConsulDoor::Read {
  HttpRequest request;
  RegistryScope scope;
  NodesRead nodes = NodesRead::kNone;
  Render render;
  ConsulFilter filter;
  bool of_caller = false;
  bool stale = false;
  bool consistent = false;
  storage::Revision after;  // 0: it does not wait
};

// A read that waits for a change. Owned by its connection until it is answered.
class ConsulDoor::Held final : public std::enable_shared_from_this<Held> {
 public:
  Held(std::shared_ptr<ConsulDoor> door, std::shared_ptr<Read> read, HttpReply reply)
      : door_(std::move(door)), read_(std::move(read)), reply_(std::move(reply)) {
    ++door_->blocking_;
  }
  ~Held() { --door_->blocking_; }

  void Begin(absl::Duration wait) {
    reply_->WhenGone([self = shared_from_this()] { self->Drop(); });
    if (door_->IndexOf(*read_) > read_->after) return Answer();
    if (read_->nodes != NodesRead::kNone) WaitForNodes(wait);
    services_ = door_->options_.registry->WaitForChange(read_->scope, read_->after, wait,
                                                        [weak = weak_from_this()](bool) {
                                                          if (const auto self = weak.lock()) self->Answer();
                                                        });
  }

 private:
  // Of any node; where it is none of this service's, it goes on waiting.
  void WaitForNodes(absl::Duration wait) {
    Registry& registry = *door_->options_.registry;
    const RegistryScope nodes{kConsulNodes, ""};
    nodes_ = registry.WaitForChange(nodes, registry.ChangedAt(nodes), wait,
                                    [weak = weak_from_this(), wait](bool changed) {
                                      const auto self = weak.lock();
                                      if (self == nullptr || !self->reply_ || !changed) return;
                                      if (self->door_->IndexOf(*self->read_) > self->read_->after)
                                        return self->Answer();
                                      self->WaitForNodes(wait);
                                    });
  }

  void Answer() {
    if (!reply_) return;
    HttpReply answer = *std::move(reply_);
    reply_.reset();
    Drop();
    door_->Answer(read_, std::move(answer), read_->stale);
  }

  void Drop() {
    services_.reset();
    nodes_.reset();
  }

  const std::shared_ptr<ConsulDoor> door_;
  const std::shared_ptr<Read> read_;
  std::optional<HttpReply> reply_;
  std::unique_ptr<Registry::Wait> services_;
  std::unique_ptr<Registry::Wait> nodes_;
};

void ConsulDoor::AddRead(HttpRouter& router, const std::string& path, const ReadKind& kind, Render render) {
  router.Add("GET", path,
             [door = shared_from_this(), kind, render](const HttpRequest& request, HttpReply reply) {
               door->BeginRead(request, kind, render, std::move(reply));
             });
}

void ConsulDoor::BeginRead(const HttpRequest& request, const ReadKind& kind, const Render& render,
                           HttpReply reply) {
  ConsulQuery query;
  if (auto refused = ParseConsulQuery(request, *options_.random, &query)) return reply(*std::move(refused));
  // An empty name would mean all services.
  if (kind.one_service && request.below.empty())
    return reply(HttpResponse::Text(400, "Missing service name\n"));
  auto read = std::make_shared<Read>();
  if (!query.filter.empty()) {
    absl::StatusOr<ConsulFilter> filter = ConsulFilter::Parse(query.filter, kind.sample);
    if (!filter.ok()) return reply(ConsulError(filter.status()));
    read->filter = *std::move(filter);
  }
  read->request = request;
  read->scope = {"default", kind.one_service ? request.below : ""};
  read->nodes = kind.nodes;
  read->render = render;
  read->of_caller = kind.of_caller;
  read->stale = query.stale;
  read->consistent = query.consistent;
  read->after = storage::Revision(query.index);
  if (query.index == 0) return Answer(read, std::move(reply), query.stale);
  if (blocking_ >= options_.max_blocking) {
    return reply(HttpResponse::Text(429, "too many blocking queries wait at this member: ask another one\n"));
  }
  std::make_shared<Held>(shared_from_this(), std::move(read), std::move(reply))->Begin(query.wait);
}

storage::Revision ConsulDoor::IndexOf(const Read& read) {
  const Registry& registry = *options_.registry;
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

storage::Revision ConsulDoor::NodesOfServiceChangedAt(const RegistryScope& service) {
  const Registry& registry = *options_.registry;
  const storage::Revision at_service = registry.ChangedAt(service);
  const storage::Revision at_nodes = registry.ChangedAt({kConsulNodes, ""});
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

void ConsulDoor::Answer(const std::shared_ptr<Read>& read, HttpReply reply, bool stale) {
  stale = stale || (!read->consistent && options_.leader_is_lost());
  cairn::v1::ReadOptions options;
  options.set_stale(stale);
  options_.registry->Barrier(options, [self = shared_from_this(), read, stale, reply = std::move(reply)](
                                          absl::StatusOr<cairn::v1::RegistryHeader> header) mutable {
    const bool failed = absl::IsUnavailable(header.status()) || absl::IsDeadlineExceeded(header.status());
    // Where there is a leader, this member is behind: what it has is no answer.
    if (failed && !self->options_.leader() && !stale && !read->consistent) {
      return self->Answer(read, std::move(reply), /*stale=*/true);
    }
    if (header.ok()) return self->AnswerInTurn({read, *std::move(header), stale, std::move(reply)});
    HttpResponse refused = ConsulError(header.status());
    AddConsulHeaders(self->IndexOf(*read), static_cast<bool>(self->options_.leader()), 0, &refused);
    reply(std::move(refused));
  });
}

void ConsulDoor::AnswerInTurn(Due due) {
  due_.push_back(std::move(due));
  if (!std::exchange(answering_, true)) PostAnswers();
}

void ConsulDoor::PostAnswers() {
  options_.loop->Post([weak = weak_from_this()] {
    if (const auto self = weak.lock()) self->AnswerSome();
  });
}

void ConsulDoor::AnswerSome() {
  const absl::Duration end = options_.loop->Now() + kAnswersSlice;
  do {
    Due due = std::move(due_.front());
    due_.pop_front();
    if (options_.registry->ready()) {
      due.reply(Respond(*due.read, due.header));
    } else {
      Answer(due.read, std::move(due.reply), due.stale);  // the state has been replaced since
    }
  } while (!due_.empty() && options_.loop->Now() < end);
  answering_ = !due_.empty();
  if (answering_) PostAnswers();
}

// Whether instances of the service are held.
bool ConsulDoor::IsDegraded(const RegistryScope& scope) const {
  bool degraded = false;
  options_.registry->Visit(scope, [&degraded](const Instance& instance) {
    degraded = instance.held();
    return !degraded;
  });
  return degraded;
}

HttpResponse ConsulDoor::Respond(const Read& read, const cairn::v1::RegistryHeader& header) {
  storage::Revision index = IndexOf(read);
  AnswerCache::Question question{.path = read.request.path,
                                 .node = read.of_caller ? CallerOf(read.request).node : std::string(),
                                 .query = read.request.query,
                                 .rebuilds = options_.registry->rebuilds()};
  std::erase_if(question.query, IsOfWaiting);
  HttpResponse response;
  if (const HttpResponse* known = answers_.Find(question, index)) {
    response = *known;
  } else {
    response = ConsulAnswer(read.render(read.request, read.filter));
    if (!read.scope.service.empty() && IsDegraded(read.scope)) {
      response.headers.emplace_back("X-Cairn-Degraded", "true");
    }
    answers_.Put(std::move(question), index, response);
  }
  // Members remember removals for different times, so another one may have given a greater index. To the
  // client one that goes back is a cluster that has lost its state.
  if (read.after <= storage::Revision(header.revision())) index = std::max(index, read.after);
  AddConsulHeaders(index, static_cast<bool>(options_.leader()), header.age_ms(), &response);
  return response;
}

void ConsulDoor::AddReads(HttpRouter& router) {
  Registry* const registry = options_.registry;
  const auto all = [registry](const std::string& service, const std::function<void(const Instance&)>& visit) {
    registry->Visit({"default", service}, [&](const Instance& instance) {
      visit(instance);
      return true;
    });
  };
  // Those that have checks of their own.
  const auto nodes = [registry](const std::string& node, const std::function<void(const Instance&)>& visit) {
    registry->Visit({kConsulNodes, node}, [&](const Instance& instance) {
      visit(instance);
      return true;
    });
  };
  const Instance sample = SampleOfConsul();
  const Json catalog_service = CatalogServiceJson(sample);
  const Json check = ChecksJson(sample).front();
  const Json health = HealthJson(sample, {});

  AddRead(router, "/v1/catalog/services", {.sample = catalog_service},
          [all](const HttpRequest&, const ConsulFilter& filter) {
            std::map<std::string, std::set<std::string>> services;
            all("", [&](const Instance& instance) {
              if (!filter.IsAll() && !filter.Takes(CatalogServiceJson(instance))) return;
              services[instance.service()].insert(instance.tags().begin(), instance.tags().end());
            });
            return ConsulObjectOf(services);
          });
  AddRead(router, "/v1/catalog/service/*", {.one_service = true, .sample = catalog_service},
          [all](const HttpRequest& request, const ConsulFilter& filter) {
            Json json = Json::array();
            all(request.below, [&](const Instance& instance) {
              if (HasTags(instance, request)) AddIf(filter, CatalogServiceJson(instance), &json);
            });
            return json;
          });
  AddRead(router, "/v1/catalog/nodes", {.nodes = NodesRead::kAll, .sample = NodeJson(sample)},
          [all, nodes](const HttpRequest&, const ConsulFilter& filter) {
            std::map<std::string, Json> known;
            const auto add = [&](const Instance& instance) {
              std::string node = NodeOf(instance);
              if (!known.contains(node)) known.emplace(std::move(node), NodeJson(instance));
            };
            all("", add);
            nodes("", add);
            Json json = Json::array();
            for (auto& [name, node] : known) AddIf(filter, std::move(node), &json);
            return json;
          });
  AddRead(router, "/v1/catalog/node/*", {.nodes = NodesRead::kAll, .sample = AgentServiceJson(sample)},
          [self = shared_from_this(), nodes](const HttpRequest& request, const ConsulFilter& filter) {
            Json node = nullptr;  // an unknown one
            std::map<std::string, Json> services;
            const auto add_node = [&](const Instance& instance) {
              if (node.is_null()) node = NodeJson(instance);
            };
            for (const Instance& instance : self->ServicesOf(request.below)) {
              add_node(instance);
              Json service = AgentServiceJson(instance);
              if (filter.Takes(service)) services[ServiceIdOf(instance)] = std::move(service);
            }
            if (!request.below.empty()) nodes(request.below, add_node);
            return node.is_null() ? node : Json{{"Node", node}, {"Services", ConsulObjectOf(services)}};
          });
  AddRead(router, "/v1/health/service/*",
          {.one_service = true, .nodes = NodesRead::kOfService, .sample = health},
          [all, registry](const HttpRequest& request, const ConsulFilter& filter) {
            const std::string* passing = request.Query("passing");
            const bool only_passing = passing != nullptr && *passing != "false" && *passing != "0";
            NodeChecks of_nodes(*registry);
            Json json = Json::array();
            all(request.below, [&](const Instance& instance) {
              if (only_passing && instance.state() != cairn::v1::INSTANCE_STATE_PASSING) return;
              if (!HasTags(instance, request)) return;
              const NodeChecks::Found& node = of_nodes.Of(NodeOf(instance));
              if (!only_passing || node.passes) AddIf(filter, HealthJson(instance, node), &json);
            });
            return json;
          });
  const auto add_checks = [](const Instance& instance, const ConsulFilter& filter, Json* json) {
    for (Json& one : ChecksJson(instance)) AddIf(filter, std::move(one), json);
  };
  AddRead(router, "/v1/health/checks/*", {.one_service = true, .sample = check},
          [all, add_checks](const HttpRequest& request, const ConsulFilter& filter) {
            Json json = Json::array();
            all(request.below, [&](const Instance& instance) { add_checks(instance, filter, &json); });
            return json;
          });
  AddRead(
      router, "/v1/health/node/*", {.nodes = NodesRead::kAll, .sample = check},
      [self = shared_from_this(), nodes, add_checks](const HttpRequest& request, const ConsulFilter& filter) {
        Json json = Json::array();
        if (request.below.empty()) return json;
        nodes(request.below, [&](const Instance& instance) { add_checks(instance, filter, &json); });
        for (const Instance& one : self->ServicesOf(request.below)) add_checks(one, filter, &json);
        return json;
      });
  // No check is "unknown": Consul answers with an empty list, too.
  for (const char* state : {"any", "passing", "warning", "critical", "unknown"}) {
    AddRead(router, std::string("/v1/health/state/") + state, {.nodes = NodesRead::kAll, .sample = check},
            [all, nodes, state = std::string_view(state)](const HttpRequest&, const ConsulFilter& filter) {
              Json json = Json::array();
              const auto add = [&](const Instance& instance) {
                for (Json& one : ChecksJson(instance)) {
                  if (state == "any" || one["Status"] == state) AddIf(filter, std::move(one), &json);
                }
              };
              nodes("", add);
              all("", add);
              return json;
            });
  }
}

}  // namespace cairn::server
