// service list, discover, pick, watch, subscribers; and the arguments that these and
// client/cli/service/service_changes.cc share.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "client/cli/arguments.h"
#include "client/cli/service/commands.h"
#include "client/cli/service/discover_json.h"
#include "client/cli/service/history_command.h"
#include "client/cli/service/service_arguments.h"
#include "client/registry_client.h"
#include "client/registry_watcher.h"
#include "client/terminal/runs.h"
#include "client/terminal/service_text.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

struct ListArguments {
  std::string name_space, search;
  bool all_namespaces = false;
};

int ListServices(Session& session, const ListArguments& arguments) {
  RegistryClient registry(session.client());
  v1::ListServicesRequest request;
  request.set_namespace_(arguments.name_space);
  request.set_all_namespaces(arguments.all_namespaces);
  request.set_search(arguments.search);
  Table table({"NAMESPACE", "SERVICE", ">INSTANCES", ">HEALTHY", "TAGS"});
  Json services = Json::array();
  v1::RegistryHeader header;
  for (bool more = true; more;) {
    const auto response = registry.ListServices(request);
    if (!response.ok()) return session.Fail(response.status());
    header = response->header();
    for (const v1::ServiceSummary& summary : response->services()) {
      request.set_after_namespace(summary.namespace_());
      request.set_after_service(summary.service());
      std::string tags;
      for (const std::string& tag : summary.tags()) absl::StrAppend(&tags, tags.empty() ? "" : " ", tag);
      table.Add({Printable(summary.namespace_()), Printable(summary.service()),
                 absl::StrCat(summary.instances()),
                 absl::StrCat(summary.healthy(), summary.degraded() ? ", degraded" : ""),
                 tags.empty() ? "-" : Cell(tags)});
      services.push_back(ToJson(summary));
    }
    more = response->more() && !response->services().empty();
  }
  if (session.json()) {
    session.PrintJson({{"header", ToJson(header)}, {"services", std::move(services)}});
  } else {
    table.Print(session.out());
  }
  return kExitOk;
}

struct DiscoverArguments {
  ServiceArguments service;
  SelectorArguments selector;
  uint32_t limit = 0;
  bool stale = false;
  std::string max_age;
  int64_t min_revision = 0;
};

int Discover(Session& session, const DiscoverArguments& arguments) {
  v1::DiscoverRequest request;
  request.set_namespace_(arguments.service.name_space);
  request.set_service(arguments.service.service);
  absl::StatusOr<v1::Selector> selector = arguments.selector.Parse();
  if (!selector.ok()) return session.FailUsage(selector.status());
  *request.mutable_selector() = *std::move(selector);
  request.set_limit(arguments.limit);
  request.mutable_read()->set_stale(arguments.stale || !arguments.max_age.empty());
  request.mutable_read()->set_min_revision(arguments.min_revision);
  if (!arguments.max_age.empty()) {
    const absl::StatusOr<absl::Duration> age = ParseTimeout(arguments.max_age);
    if (!age.ok()) return session.FailUsage(age.status());
    request.mutable_read()->set_max_age_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(*age)));
  }
  if (session.json()) {
    const absl::StatusOr<size_t> count = PrintDiscoveredJson(session.client(), request, session.out());
    if (!count.ok()) return session.Fail(count.status());
    return *count == 0 ? kExitNo : kExitOk;
  }
  auto response = RegistryClient(session.client()).Discover(request);
  if (!response.ok()) return session.Fail(response.status());
  auto& instances = *response->mutable_instances();
  PrintInstances(session.out(),
                 {std::make_move_iterator(instances.begin()), std::make_move_iterator(instances.end())});
  if (response->degraded()) {
    session.Note(
        "degraded: too many of its instances failed at once, those that are held are shown as they were");
  }
  if (response->more()) session.Note("there are more: raise --limit");
  if (response->instances().empty()) {
    NoteNearServices(session, arguments.service);
    if (request.selector().ByteSizeLong() == 0) NoteLastEvent(session, arguments.service, "");
  }
  session.NoteAge(response->header().age_ms());
  return response->instances().empty() ? kExitNo : kExitOk;
}

// "ring-hash" for PICK_POLICY_RING_HASH, as the client library's balancer names them too.
std::vector<std::pair<std::string, v1::PickPolicy>> PickPolicies() {
  std::vector<std::pair<std::string, v1::PickPolicy>> policies;
  constexpr size_t kPrefix = std::string_view("PICK_POLICY_").size();
  for (int value = v1::PickPolicy_MIN + 1; value <= v1::PickPolicy_MAX; ++value) {
    const auto policy = static_cast<v1::PickPolicy>(value);
    std::string name = absl::AsciiStrToLower(v1::PickPolicy_Name(policy).substr(kPrefix));
    std::replace(name.begin(), name.end(), '_', '-');
    policies.emplace_back(std::move(name), policy);
  }
  return policies;
}

struct PickArguments {
  ServiceArguments service;
  SelectorArguments selector;
  std::string policy;
  std::string key;
  std::string from_zone;
  std::vector<std::string> avoid;
  bool linearizable = false;
  std::string max_age;
};

int Pick(Session& session, const PickArguments& arguments) {
  v1::PickRequest request;
  request.set_namespace_(arguments.service.name_space);
  request.set_service(arguments.service.service);
  absl::StatusOr<v1::Selector> selector = arguments.selector.Parse();
  if (!selector.ok()) return session.FailUsage(selector.status());
  *request.mutable_selector() = *std::move(selector);
  for (const auto& [name, policy] : PickPolicies()) {
    if (name == arguments.policy) request.set_policy(policy);
  }
  request.set_key(arguments.key);
  request.set_from_zone(arguments.from_zone);
  for (const std::string& id : arguments.avoid) request.add_avoid_ids(id);
  request.set_linearizable(arguments.linearizable);
  if (!arguments.max_age.empty()) {
    const absl::StatusOr<absl::Duration> age = ParseTimeout(arguments.max_age);
    if (!age.ok()) return session.FailUsage(age.status());
    request.set_max_age_ms(static_cast<uint64_t>(absl::ToInt64Milliseconds(*age)));
  }
  const auto response = RegistryClient(session.client()).Pick(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"instance", ToJson(response->instance())}});
  } else {
    session.out() << Printable(*TargetOf(response->instance())) << '\n';
    if (response->instance().held())
      session.Note("degraded: this instance has failed, and is offered because too few others are healthy");
    session.NoteAge(response->header().age_ms());
  }
  return kExitOk;
}

struct ServiceWatchArguments {
  ServiceArguments service;
  SelectorArguments selector;
  int64_t after = 0;
  int64_t count = 0;
  bool progress = false;
};

void PrintUpdate(Session& session, const ServiceUpdate& update) {
  if (session.json()) {
    JsonPrinter json(session.out());
    json->BeginObject().Name("revision").Number(update.revision).Name("full_state").Bool(update.full_state);
    if (update.reset) json->Name("reset").Bool(true);
    json.List("changes", update.changes);
    json->EndObject();
  } else if (update.full_state) {
    session.out() << update.revision << "  " << update.changes.size()
                  << (update.reset ? " instances, all there are now (what changed since is no longer known)\n"
                                   : " instances\n");
    std::vector<v1::Instance> instances;
    for (const v1::InstanceChange& change : update.changes) instances.push_back(change.instance());
    if (!instances.empty()) PrintInstances(session.out(), instances);
  } else if (update.changes.empty()) {
    session.out() << update.revision << "  progress\n";
  } else {
    for (const v1::InstanceChange& change : update.changes) {
      const v1::Instance& instance = change.instance();
      session.out() << instance.mod_revision() << "  " << Printable(instance.id()) << "  ";
      if (change.removed()) {
        session.out() << "removed\n";
        continue;
      }
      session.out() << StateName(instance.state()) << "  " << Printable(*TargetOf(instance));
      if (!instance.note().empty()) session.out() << "  (" << Printable(instance.note()) << ')';
      session.out() << '\n';
    }
  }
  session.out().flush();
}

int WatchService(Session& session, const ServiceWatchArguments& arguments) {
  v1::WatchRequest request;
  request.set_namespace_(arguments.service.name_space);
  request.set_service(arguments.service.service);
  absl::StatusOr<v1::Selector> selector = arguments.selector.Parse();
  if (!selector.ok()) return session.FailUsage(selector.status());
  *request.mutable_selector() = *std::move(selector);
  request.set_after_revision(arguments.after);
  request.set_client_name("cairn service watch");
  const std::unique_ptr<Client> client = session.WatchingClient();
  RegistryWatcher watcher(*client, request);
  for (int64_t seen = 0; arguments.count == 0 || seen < arguments.count;) {
    absl::StatusOr<ServiceUpdate> update = watcher.Next();
    if (!update.ok()) return session.Fail(update.status());
    if (!update->full_state) {
      if (update->changes.empty() && !arguments.progress) continue;
      const int64_t left = arguments.count - seen;
      if (arguments.count > 0 && static_cast<int64_t>(update->changes.size()) > left) {
        update->changes.resize(static_cast<size_t>(left));
      }
      seen += static_cast<int64_t>(update->changes.size());
    }
    PrintUpdate(session, *update);
  }
  return kExitOk;
}

struct SubscribersArguments {
  ServiceArguments service;
  uint32_t limit = 0;
};

int Subscribers(Session& session, const SubscribersArguments& arguments) {
  v1::SubscribersRequest request;
  request.set_namespace_(arguments.service.name_space);
  request.set_service(arguments.service.service);
  request.set_limit(arguments.limit);
  const auto response = RegistryClient(session.client()).Subscribers(request);
  if (!response.ok()) return session.Fail(response.status());
  Table table({"MEMBER", "NAMESPACE", "SERVICE", "CLIENT", "FROM", ">REVISION", ">WATCHING"});
  Json subscribers = Json::array();
  for (const v1::Subscriber& each : response->subscribers()) {
    subscribers.push_back(ToJson(each));
    table.Add({FormatId(each.member_id()), Printable(each.namespace_()), Printable(each.service()),
               each.client_name().empty() ? "-" : Cell(each.client_name()), Printable(each.peer_address()),
               absl::StrCat(each.revision()), FormatElapsed(absl::Milliseconds(each.watching_ms()))});
  }
  if (session.json()) {
    Json unanswered = Json::array();
    for (const auto& member : response->unanswered()) {
      unanswered.push_back(
          {{"member", FormatId(member.member_id())}, {"reason", BytesToJson(member.reason())}});
    }
    session.PrintJson({{"header", ToJson(response->header())},
                       {"subscribers", std::move(subscribers)},
                       {"more", response->more()},
                       {"unanswered", std::move(unanswered)}});
  } else {
    table.Print(session.out());
    if (response->more()) session.Note("there are more: raise --limit, or name a service");
    for (const auto& member : response->unanswered()) {
      session.Note(absl::StrCat("without those of member ", FormatId(member.member_id()), ": ",
                                Printable(member.reason())));
    }
  }
  return kExitOk;
}

void AddSubscribers(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<SubscribersArguments>();
  CLI::App* command =
      service.add_subcommand("subscribers", "Show who watches a service, or any, and how far each is");
  command->footer(
      "Gathered from all members; one that does not answer is named, and its subscribers are missing.\n\n"
      "Examples:\n"
      "  cairn service subscribers\n"
      "  cairn service subscribers compute\n"
      "  cairn -o json service subscribers compute | jq -r '.subscribers[].client_name'");
  command->add_option("service", arguments->service.service,
                      "Name of the service; all of them when left out");
  AddNamespace(*command, &arguments->service.name_space);
  command->add_option("--limit", arguments->limit, "Show at most this many; 1000 when left out")
      ->check(CLI::Range(1, 10'000));
  Runs(command, action, arguments, Subscribers);
}

void AddList(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<ListArguments>();
  CLI::App* command = service.add_subcommand("list", "Show which services there are");
  command->footer(
      "Examples:\n"
      "  cairn service list\n"
      "  cairn service list --all-namespaces\n"
      "  cairn -o json service list | jq -r '.services[].service'");
  AddNamespace(*command, &arguments->name_space);
  command->add_flag("--all-namespaces", arguments->all_namespaces, "Of all namespaces");
  command->add_option("--search", arguments->search, "Only names that contain this text, in any case");
  Runs(command, action, arguments, ListServices);
}

void AddDiscover(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<DiscoverArguments>();
  CLI::App* command = service.add_subcommand("discover", "Show the instances of a service");
  command->footer(
      "Ends with 3 when there is none.\n\n"
      "Examples:\n"
      "  cairn service discover compute\n"
      "  cairn service discover compute --healthy --zone north --tag blue\n"
      "  cairn service discover compute --stale          answered without a quorum, too\n"
      "  cairn -o json service discover compute | jq -r '.instances[].address'");
  AddService(*command, &arguments->service);
  arguments->selector.AddTo(*command);
  command->add_option("--limit", arguments->limit, "Show at most this many; 0: all");
  command->add_flag("--stale", arguments->stale,
                    "As the member that answers knows it: faster, and also without a quorum");
  command->add_option("--max-age", arguments->max_age,
                      "Stale, but only if it is not older than this, as in 5s");
  command->add_option("--min-revision", arguments->min_revision, "Wait until this revision can be shown")
      ->check(CLI::NonNegativeNumber);
  Runs(command, action, arguments, Discover);
}

void AddPick(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<PickArguments>();
  CLI::App* command =
      service.add_subcommand("pick", "Show where to send a request now: one healthy instance");
  command->footer(
      "The member that answers chooses, in turn by weight unless --policy says otherwise. Ends with 3 when\n"
      "there is none.\n\n"
      "Examples:\n"
      "  curl http://$(cairn service pick compute)/\n"
      "  cairn service pick compute --from-zone north\n"
      "  cairn service pick compute --policy maglev --key user-17    the same one each time\n"
      "  cairn -o json service pick compute --avoid c1 | jq -r .instance.id");
  AddService(*command, &arguments->service);
  arguments->selector.AddTo(*command);
  std::vector<std::string> names;
  for (const auto& [name, policy] : PickPolicies()) names.push_back(name);
  command->add_option("--policy", arguments->policy, "How to choose")->check(CLI::IsMember(names));
  command->add_option("--key", arguments->key, "For ring-hash and maglev: equal keys get the same instance");
  command->add_option("--from-zone", arguments->from_zone,
                      "Instances of this zone first, others as they are needed");
  command->add_option("--avoid", arguments->avoid, "Not this id; may be given more than once")
      ->allow_extra_args(false);
  command->add_flag("--linearizable", arguments->linearizable,
                    "Only after all changes that are acknowledged by now have been seen; needs a quorum");
  command->add_option("--max-age", arguments->max_age, "Only if it is not older than this, as in 5s");
  Runs(command, action, arguments, Pick);
}

void AddWatch(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<ServiceWatchArguments>();
  CLI::App* command =
      service.add_subcommand("watch", "Show the instances of a service, then each change of them");
  command->footer(
      "Goes on until it is interrupted, also when the member it talks to dies: no change is lost.\n\n"
      "Examples:\n"
      "  cairn service watch compute\n"
      "  cairn service watch compute --healthy\n"
      "  cairn service watch compute --after 1200      changes after revision 1200 instead of the full "
      "state\n"
      "  cairn service watch compute --count 1         wait for the next change");
  AddService(*command, &arguments->service);
  arguments->selector.AddTo(*command);
  command->add_option("--after", arguments->after, "Go on after this revision")
      ->check(CLI::NonNegativeNumber);
  command->add_option("--count", arguments->count, "End after this many changes beyond the first state")
      ->check(IsPositive());
  command->add_flag("--progress", arguments->progress,
                    "Show now and then up to which revision all has been seen");
  Runs(command, action, arguments, WatchService);
}

}  // namespace

void AddNamespace(CLI::App& command, std::string* name_space) {
  command.add_option("-n,--namespace", *name_space, "The namespace; 'default' when left out");
}

void AddService(CLI::App& command, ServiceArguments* arguments) {
  command.add_option("service", arguments->service, "Name of the service")->required();
  AddNamespace(command, &arguments->name_space);
}

void SelectorArguments::AddTo(CLI::App& command) {
  command.add_option("--tag", tags, "Only those with this tag; may be given more than once")
      ->allow_extra_args(false);
  command.add_option("--version", version, "Only those of this version");
  command
      .add_option("--meta", metadata, "Only those with this metadata, KEY=VALUE; may be given more than once")
      ->allow_extra_args(false);
  command.add_option("--zone", zone, "Only those of this zone");
  command.add_flag("--healthy", healthy, "Only those that can be used: passing or warning");
}

absl::StatusOr<v1::Selector> SelectorArguments::Parse() const {
  v1::Selector selector;
  for (const std::string& tag : tags) selector.add_tags(tag);
  selector.set_version(version);
  for (const std::string& text : metadata) {
    absl::StatusOr<std::pair<std::string, std::string>> pair = ParsePair(text);
    if (!pair.ok()) return pair.status();
    (*selector.mutable_metadata())[pair->first] = pair->second;
  }
  selector.set_zone(zone);
  selector.set_only_healthy(healthy);
  return selector;
}

void AddServiceReads(CLI::App& service, Action* action) {
  AddList(service, action);
  AddDiscover(service, action);
  AddServiceFind(service, action);
  AddServiceHistory(service, action);
  AddPick(service, action);
  AddWatch(service, action);
  AddSubscribers(service, action);
}

void AddServiceCommands(CLI::App& app, Action* action) {
  CLI::App* service = app.add_subcommand("service", "Services: register instances, find and follow them");
  service->footer(
      "Examples:\n"
      "  cairn service register compute 10.0.0.7:5000\n"
      "  cairn service discover compute\n"
      "  cairn service watch compute");
  service->require_subcommand(1);
  AddServiceChanges(*service, action);
  AddServiceReads(*service, action);
}

}  // namespace cairn::client
