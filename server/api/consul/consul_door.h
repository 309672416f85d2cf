// Consul's HTTP API over the registry: agent, catalog, health, status, events (docs/consul.md lists the
// paths). Every member is the agent of everybody: a node is a caller's address (consul_instance.h).
//
// Reads are linearizable; while there is no quorum they answer with what this member has and say so
// (X-Consul-KnownLeader: false, X-Consul-LastContact), unless ?consistent is asked for. ?stale answers so
// always. A blocking query (?index=N&wait=T) waits until what was asked for has changed after revision N;
// changes elsewhere do not wake it. What was asked for includes the checks of the nodes that are shown.
//
// A request that names a service needs the right on that name. Lists and lookups by id overlook what the
// caller may not see (instance_rights.h). A change is checked as a whole before its first write.
//
// Thread safety: the core loop's thread.
// Lifetime:      shared by the handlers that AddTo adds; what it was given outlives the router.
#ifndef CAIRN_SERVER_API_CONSUL_CONSUL_DOOR_H_
#define CAIRN_SERVER_API_CONSUL_CONSUL_DOOR_H_

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/url.h"
#include "server/api/consul/answer_cache.h"
#include "server/api/consul/callers.h"
#include "server/api/consul/consul_filter.h"
#include "server/api/consul/consul_instance.h"
#include "server/api/consul/consul_query.h"
#include "server/api/consul/instance_rights.h"
#include "server/api/consul/known_fields.h"
#include "server/api/consul/quorum_watch.h"
#include "server/api/consul/service_findings.h"
#include "server/core/kernel/kernel.h"
#include "server/loop/ports.h"
#include "server/services/registry/registry.h"
#include "server/telemetry/log.h"
#include "server/telemetry/log_limiter.h"
#include "server/wire/http/http_router.h"
#include "server/wire/rpc/request_worker.h"
#include "storage/auth/auth_table.h"
#include "storage/ports/level.h"

namespace cairn::server {

struct ConsulDoorOptions {
  Registry* registry = nullptr;
  Random* random = nullptr;
  Loop* loop = nullptr;
  rpc::RequestWorker* worker = nullptr;  // writes large answers; null: the loop writes all
  raft::NodeId self;
  std::string name;  // of this member
  ConsulCallers callers;
  std::string datacenter;
  std::vector<Url> dns_urls;  // where this member serves DNS
  // Kernel's.
  std::function<storage::Level()> level;
  std::function<std::vector<MemberInfo>()> members;
  std::function<raft::NodeId()> leader;
  std::function<absl::Status(const Caller&, const storage::Need&)> check;
  std::function<void(const Caller&, std::vector<storage::OwnedNeed>, absl::AnyInvocable<void(absl::Status)>)>
      authorize;
  std::function<bool(const Caller&, const storage::Need&)> allows;
  std::function<Visible(const Caller&)> visible_services;
  // The result is valid only in this iteration of the loop.
  std::function<const storage::AuthTable&()> auth_table;
  // None has been known for so long that a linearizable read would only run out of time.
  std::function<bool()> leader_is_lost;
  QuorumWatch::Age age;
  // Held replies; one more is refused with 429.
  size_t max_blocking = 4'000;
};

class ConsulDoor final : public std::enable_shared_from_this<ConsulDoor> {
 public:
  explicit ConsulDoor(const ConsulDoorOptions& options) : options_(options) {}

  // May be called for several ports.
  void AddTo(HttpRouter& router);
  // Where ignored fields are reported. The log outlives the router.
  void SetLog(Logger& log) { log_ = &log; }
  const UnknownProxies& unknown_proxies() const { return unknown_proxies_; }

 private:
  using Instance = cairn::v1::Instance;
  using Instances = std::vector<Instance>;
  using Finished = absl::AnyInvocable<void(absl::Status)>;
  using Change = std::function<absl::StatusOr<Instance>(const Instances& known)>;
  using Changed = absl::AnyInvocable<void(absl::StatusOr<Instance> registered)>;
  using Json = ConsulJson;
  // What an answer is made for, and from. A worker may make it, so a function that takes a View must use
  // nothing else of the member that can change.
  struct View {
    const InstanceSource& registry;
    bool has_auth;
    const HttpRequest& request;
    const ConsulFilter& filter;
    const Visible& visible;
  };
  using Render = std::function<Json(const View& view)>;
  using Compose = std::function<HttpResponse(const View& view)>;
  using Visitor = std::function<void(const Instance& instance)>;
  // Whose nodes' checks an answer depends on.
  enum class NodesRead { kNone, kOfService, kAll };
  struct ReadKind {
    bool one_service = false;   // the path's rest names it; otherwise the answer depends on all
    bool of_caller = false;     // the answer is about the caller's node
    bool lists_caller = false;  // the answer lists all nodes, so the caller's too
    bool names_node = false;    // the path's rest names one
    NodesRead nodes = NodesRead::kNone;
    Json sample;  // of an entry, for ConsulFilter
  };
  // Where an instance is: a service's, or a node's own (consul_instance.h).
  struct Place {
    std::string name_space;
    std::string node;
    std::string id;
    std::string service = "";  // empty: whichever has the id
  };
  struct Registering {
    bool keeps_checks = true;  // those that the registration omits
    bool shares_node = false;  // Several hosts are this node, so the ID may be another host's.
  };
  // A check that is reported.
  struct Reported {
    cairn::v1::InstanceId instance;
    std::string check;  // as heartbeats name it
  };
  struct Read;
  class Held;
  class EventWait;
  struct CatalogPlan;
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

  ConsulCaller CallerOf(const HttpRequest& request) const { return options_.callers.Of(request); }

  // --- Rights (consul_rights.cc). A refusal is final, so the calls that return one need a current view. ---
  bool Sees(const Caller& caller, const Instance& instance) const;
  // Of the instances that have one id, returns those that the caller means, in the order of SortHolders().
  // These are the ones that it may write, or else the ones that it sees.
  Instances MeantBy(const Caller& caller, SharedId kind, Instances holders) const;
  // The order of SortHolders(), for an answer.
  static Instances SortedFor(const Visible& visible, SharedId kind, Instances instances);
  // Keeps one service for each ID while authentication is on.
  static Instances OnePerId(const View& view, Instances services);
  absl::Status CheckWrites(const Caller& caller, const Instances& instances) const;
  // Checks the right on `wanted`, and on the instances from which it would take its id or the id of a check.
  // Another holder never blocks an id that `wanted` already has, or that is named after its service.
  absl::Status CheckTakeover(const Caller& caller, const Instance& wanted) const;

  // --- Reads (consul_reads.cc) ---
  void AddRead(HttpRouter& router, const std::string& path, Rule rule, const ReadKind& kind, Render render);
  // For answers that are not always JSON with status 200.
  HttpHandler ReadHandler(const ReadKind& kind, Compose compose);
  void BeginRead(const HttpRequest& request, const ReadKind& kind, const Compose& compose, HttpReply reply);
  // Consul merges doubled slashes. They stay only if a service has them in its name.
  std::string ServiceInPath(const HttpRequest& request) const;
  // For a read of one service, returns a spelling that the caller may read, or else the one that it asked
  // for.
  std::string ReadableSpelling(const Caller& caller, const Read& read) const;
  void Hold(const std::shared_ptr<Read>& read, absl::Duration wait, HttpReply reply);
  // Refuses a caller who may not read the one service. For a list, returns what the list may show.
  absl::StatusOr<Visible> VisibleIn(const Caller& caller, const Read& read) const;
  void Answer(const std::shared_ptr<Read>& read, HttpReply reply, bool stale);
  void Refuse(const Read& read, const absl::Status& status, HttpReply reply);
  // Gives answers in later turns of the loop, each of which does a little of them: one change may wake
  // thousands, and the loop has elections to keep.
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

  // --- The catalog (catalog_reads.cc) ---
  void AddCatalogReads(HttpRouter& router);
  // The services that the path names, in any case.
  static RegistryScope NamedServices(const View& view) { return {"default", view.request.below, true}; }
  // Visits the scope's visible instances whose nodes match ?node-meta.
  static void VisitSelected(const RegistryScope& scope, const View& view, const Visitor& visit);
  // Visits one instance of each visible node that matches ?node-meta, by name. The caller's node always
  // exists.
  void VisitNodes(const View& view, const Visitor& visit) const;
  // One visible instance of the node that the path names. This member's name stands for the caller's node.
  std::optional<Instance> NodeInPath(const View& view) const;

  // --- Health (health_reads.cc) ---
  void AddHealthReads(HttpRouter& router);
  HttpResponse ServiceHealth(const View& view) const;
  Json ChecksInState(std::string_view state, const View& view) const;
  HttpResponse AgentHealth(const View& view, bool by_id) const;

  // --- catalog/register (catalog_registration.cc) ---
  void RegisterCatalog(const HttpRequest& request, HttpReply reply);
  // Needs a current view. Validates the request and changes nothing.
  absl::StatusOr<CatalogPlan> PlanCatalog(const Caller& caller, const Json& body) const;
  // Writes one instance at a time. After a failure, repeating the request completes it.
  void ApplyCatalog(const Caller& caller, CatalogPlan plan, Finished done);

  // --- What is registered (consul_registration.cc) ---
  // Refuses misspelt fields, and logs those that are ignored.
  absl::Status ReviewFields(const HttpRequest& request, const Json& body, ConsulBody kind);
  void RegisterService(const HttpRequest& request, HttpReply reply);
  void RegisterCheck(const HttpRequest& request, HttpReply reply);
  void DeregisterCatalog(const HttpRequest& request, HttpReply reply);
  // Replaces what the node has under that ID, of any service.
  void RegisterInstance(const Caller& caller, Instance instance, Registering how, Finished done);
  // The service has registered anew: the life that was to end is over.
  void EndDrain(const Caller& caller, const Instance& instance, Finished done);
  // Of a change of an instance that others change at the same time: each time one of them has got on.
  static constexpr int kMostTries = 100;
  // Registers what `change` makes of the instances that are known by the id (of several services at worst),
  // and begins again when somebody else was faster. Touches no other instance, and none at all when nothing
  // would change: as in Consul, whoever waits for a change is left to wait.
  void ChangeInstance(const Caller& caller, const Place& place, const Change& change, int tries,
                      Changed done);
  // Whether the registration of `wanted` would be no change. When in doubt it is one.
  bool IsRegistered(const Instance& wanted, const Instances& known) const;
  // As in Consul a node has one check of an id, and one service: whatever had those of `owner`, which has
  // just been registered, loses them. A service whose ID was taken goes; a check whose id was taken goes on
  // under another. A service whose node is in maintenance is so, too.
  void TakeNames(const Caller& caller, const Instance& owner, bool takes_service_id, Finished done);
  void RenameChecks(const Caller& caller, const Instance& owner, Instances instances, Finished done);
  void RemoveInstances(const Caller& caller, Instances instances, Finished done);
  void RemoveCheck(const Caller& caller, const std::string& node, const std::string& check, Finished done);
  // A node's own instance, once there is nothing more to be kept in it.
  void RemoveIfBare(const Caller& caller, const Instance& instance, Finished done);
  // Calls back when this member's view is current, or why it cannot be.
  void WhenCurrent(const Caller& caller, absl::AnyInvocable<void(absl::Status)> done);
  Instances Find(const RegistryScope& scope, const std::function<bool(const Instance&)>& wanted) const;
  // The services of the node. What acts on one node looks at no other: thousands may ask at the same time.
  static Instances ServicesOf(const InstanceSource& registry, const std::string& node,
                              const std::function<bool(const Instance&)>& wanted = nullptr);
  Instances ServicesOf(const std::string& node) const { return ServicesOf(*options_.registry, node); }
  static Instances VisibleServicesOf(const View& view, const std::string& node);
  Instances InstancesAt(const Place& place) const;
  // What of the node has the check: services, or the node itself.
  Instances WithCheck(const std::string& node, const std::string& check) const;

  // --- The agent (consul_agent.cc) ---
  void AddAgent(HttpRouter& router);
  void AddAgentReads(HttpRouter& router);
  // The node's services by ID.
  Json ServicesJson(const std::string& node, const View& view) const;
  // The services of the caller's node whose ID the path names.
  Instances ServicesInPath(const InstanceSource& registry, const HttpRequest& request,
                           const Visible& visible = {}) const;
  // Sets them by hand; UNSPECIFIED: no more.
  void SetStates(const Caller& caller, Instances instances, cairn::v1::InstanceState state,
                 const std::string& note, Finished done);
  void MaintainService(const Instance& instance, bool on, const std::string& reason, HttpReply reply);
  // Takes out what is in use, and puts back only that.
  void MaintainNode(const ConsulCaller& node, bool on, const std::string& reason, HttpReply reply);
  // Changes the node's record first, and then its services.
  void MaintainRecord(const Caller& caller, const ConsulCaller& node, const std::string& note, Finished done);
  // An empty note ends the maintenance.
  void MaintainServices(const Caller& caller, const std::string& node, const std::string& note,
                        Finished done);
  // The note of the node's maintenance; empty: it is in none.
  std::string MaintenanceOf(const std::string& node) const;
  // agent/check/pass and the like.
  void Report(const std::string& node, const std::string& check, cairn::v1::InstanceState state,
              const std::string& note, int tries, HttpReply reply);
  // Looks among the instances that the caller sees. Leaves a hint if every caller would find the same.
  std::optional<Reported> FindReported(const Caller& caller, const std::string& node,
                                       const std::string& check);
  void SendReport(const Reported& reported, const std::string& node, const std::string& check,
                  cairn::v1::InstanceState state, const std::string& note, int tries, HttpReply reply);

  // --- Status, members (consul_status.cc), events (consul_events.cc), tokens (consul_acl.cc) ---
  void AddAcl(HttpRouter& router);
  void AddStatus(HttpRouter& router);
  Json MemberJson(const MemberInfo& member) const;
  Json SelfJson(const ConsulCaller& caller) const;
  void ListEvents(const HttpRequest& request, HttpReply reply);

  const ConsulDoorOptions options_;
  Logger* log_ = nullptr;
  LogLimiter ignored_fields_;
  UnknownProxies unknown_proxies_;
  size_t blocking_ = 0;
  AnswerCache answers_;
  std::map<ComposingKey, Composing> composing_;
  std::deque<Due> due_;
  bool answering_ = false;  // AnswerSome is posted, or runs
  // By service, as last looked up: all who wait for it ask each time the check of any node has changed.
  // Bounded.
  struct NodesChanged {
    storage::Revision service, nodes;  // what it was looked up at
    storage::Revision at;
  };
  std::map<std::string, NodesChanged> nodes_changed_;
  // Node and check → where it is, as last found: reports need not look through all instances. A hint: checks
  // come and go with a registration, so with the generation the registry answers NOT_FOUND when it is out of
  // date. Bounded.
  std::map<std::pair<std::string, std::string>, Reported> checks_;
};

}  // namespace cairn::server

#endif  // CAIRN_SERVER_API_CONSUL_CONSUL_DOOR_H_
