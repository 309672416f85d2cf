// service register, deregister, drain, status.
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/cli/positional_list.h"
#include "client/cli/service/history_command.h"
#include "client/cli/service/service_arguments.h"
#include "client/registration_keeper.h"
#include "client/registry_client.h"
#include "client/terminal/runs.h"
#include "client/terminal/service_text.h"
#include "client/terminal/text.h"

namespace cairn::client {
namespace {

constexpr uint32_t kKeptTtlS = 30;

struct RegisterArguments {
  ServiceArguments service;
  std::string address;
  std::string id;
  std::vector<std::string> ports;
  std::string zone, version, state;
  uint32_t weight = 1;
  uint32_t priority = 0;
  std::vector<std::string> tags, metadata;
  std::string ttl, remove_after;
  std::vector<std::string> checks;
  std::string check_interval;
  bool keep = false;
  bool is_new = false;
};

absl::Status AddChecks(const RegisterArguments& arguments, v1::Instance* instance) {
  if (arguments.checks.empty() && !arguments.check_interval.empty()) {
    return absl::InvalidArgumentError("--check-interval needs a --check");
  }
  for (const std::string& text : arguments.checks) {
    absl::StatusOr<v1::Check> check = ParseCheck(text);
    if (!check.ok()) return check.status();
    if (!arguments.check_interval.empty()) {
      const absl::StatusOr<uint32_t> interval = ParseSeconds(arguments.check_interval);
      if (!interval.ok()) return interval.status();
      check->set_interval_ms(*interval * 1'000);
    }
    *instance->add_checks() = *std::move(check);
  }
  return absl::OkStatus();
}

absl::StatusOr<v1::Instance> ToInstance(const RegisterArguments& arguments) {
  v1::Instance instance;
  instance.set_namespace_(arguments.service.name_space);
  instance.set_service(arguments.service.service);
  if (absl::Status parsed = ParseAddress(arguments.address, &instance); !parsed.ok()) return parsed;
  for (const std::string& text : arguments.ports) {
    absl::StatusOr<v1::Port> port = ParsePort(text);
    if (!port.ok()) return port.status();
    *instance.add_ports() = *std::move(port);
  }
  instance.set_id(arguments.id.empty() ? DefaultId(instance) : arguments.id);
  instance.set_zone(arguments.zone);
  instance.set_weight(arguments.weight);
  instance.set_priority(arguments.priority);
  instance.set_version(arguments.version);
  for (const std::string& tag : arguments.tags) instance.add_tags(tag);
  for (const std::string& text : arguments.metadata) {
    absl::StatusOr<std::pair<std::string, std::string>> pair = ParsePair(text);
    if (!pair.ok()) return pair.status();
    (*instance.mutable_metadata())[pair->first] = pair->second;
  }
  instance.set_state(ParseState(arguments.state));
  if (arguments.keep) instance.set_ttl_s(kKeptTtlS);
  if (!arguments.ttl.empty()) {
    const absl::StatusOr<uint32_t> ttl = ParseSeconds(arguments.ttl);
    if (!ttl.ok()) return ttl.status();
    instance.set_ttl_s(*ttl);
  }
  if (absl::Status added = AddChecks(arguments, &instance); !added.ok()) return added;
  if (arguments.remove_after.empty()) return instance;
  if (instance.ttl_s() == 0 && instance.checks().empty())
    return absl::InvalidArgumentError("--remove-after needs a --ttl or a --check");
  const absl::StatusOr<uint32_t> time = ParseSeconds(arguments.remove_after);
  if (!time.ok()) return time.status();
  if (instance.ttl_s() != 0) {
    instance.set_remove_after_s(*time);
  } else {
    for (v1::Check& check : *instance.mutable_checks()) check.set_remove_after_s(*time);
  }
  return instance;
}

void PrintRegistered(Session& session, const v1::Instance& instance, const v1::RegisterResult& result) {
  if (session.json()) {
    session.PrintJson({{"service", instance.service()},
                       {"id", instance.id()},
                       {"generation", result.generation()},
                       {"ttl_s", result.ttl_s()}});
  } else {
    session.out() << "instance " << Printable(instance.id()) << " of " << Printable(instance.service())
                  << " registered, "
                  << (result.ttl_s() == 0 ? std::string("permanently")
                                          : absl::StrCat("for ", result.ttl_s(), " s without a heartbeat"))
                  << (instance.checks().empty() ? "" : "; it gets calls only while its checks pass") << '\n';
  }
  session.out().flush();
}

int Keep(Session& session, const v1::Instance& instance) {
  RegistryClient registry(session.client());
  std::mutex mutex;
  std::condition_variable ended;
  absl::Status why;
  RegistrationKeeper keeper(
      registry,
      {.on_registered = [&](const auto& kept, const auto& result) { PrintRegistered(session, kept, result); },
       .on_refused =
           [&](const v1::Instance&, const absl::Status& status) {
             const std::lock_guard lock(mutex);
             why = status;
             ended.notify_all();
           },
       .on_trouble =
           [&](const absl::Status& status) {
             session.Note(absl::StrCat("no heartbeat was taken: ", std::string(status.message())));
           },
       .on_warning = [&](const v1::Instance&, const std::string& warning) { session.Note(warning); }});
  keeper.Keep(instance);
  std::unique_lock lock(mutex);
  ended.wait(lock, [&] { return !why.ok(); });
  return session.Fail(why);
}

absl::StatusOr<v1::RegisterResult> RegisterNew(Session& session, const v1::Instance& instance) {
  v1::RegisterRequest request;
  *request.add_instances() = instance;
  request.set_if_unchanged(true);
  const auto response = RegistryClient(session.client()).Register(request);
  if (!response.ok()) return response.status();
  const absl::Status refused = StatusOf(response->results(0));
  if (IsServerError(refused, ClientError::kInstanceReplaced)) {
    return absl::AlreadyExistsError(absl::StrCat("instance ", Printable(instance.id()),
                                                 " exists already: choose another --id, or leave out --new"));
  }
  if (!refused.ok()) return refused;
  return response->results(0);
}

int Register(Session& session, const RegisterArguments& arguments) {
  const absl::StatusOr<v1::Instance> instance = ToInstance(arguments);
  if (!instance.ok()) return session.FailUsage(instance.status());
  if (arguments.keep) {
    if (instance->ttl_s() == 0) {
      return session.FailUsage(absl::InvalidArgumentError("--keep needs a TTL of more than 0"));
    }
    return Keep(session, *instance);
  }
  const auto result = arguments.is_new ? RegisterNew(session, *instance)
                                       : RegistryClient(session.client()).Register(*instance);
  if (!result.ok()) return session.Fail(result.status());
  PrintRegistered(session, *instance, *result);
  if (result->has_warning()) session.Note(result->warning());
  return kExitOk;
}

struct InstanceArguments {
  ServiceArguments service;
  std::vector<std::string> ids;
  int64_t generation = 0;
  std::string note, state, check;
  bool cancel = false, clear = false, stale = false;
  std::optional<uint32_t> weight;
  std::vector<std::string> set_metadata, remove_metadata;
};

v1::InstanceId IdOf(const InstanceArguments& arguments, const std::string& id) {
  v1::InstanceId instance;
  instance.set_namespace_(arguments.service.name_space);
  instance.set_service(arguments.service.service);
  instance.set_id(id);
  instance.set_generation(arguments.generation);
  return instance;
}

int Deregister(Session& session, const InstanceArguments& arguments) {
  v1::DeregisterRequest request;
  for (const std::string& id : arguments.ids) *request.add_instances() = IdOf(arguments, id);
  const auto response = RegistryClient(session.client()).Deregister(request);
  if (!response.ok()) return session.Fail(response.status());
  std::vector<std::string> missing;
  for (const uint32_t position : response->not_found()) {
    if (position < arguments.ids.size()) missing.push_back(arguments.ids[position]);
  }
  const size_t removed = arguments.ids.size() - missing.size();
  if (session.json()) {
    session.PrintJson(
        {{"header", ToJson(response->header())}, {"deregistered", removed}, {"not_found", missing}});
  } else {
    session.out() << "deregistered " << removed << (removed == 1 ? " instance\n" : " instances\n");
    if (!missing.empty()) session.out() << "not there: " << Printable(absl::StrJoin(missing, " ")) << '\n';
  }
  return missing.empty() ? kExitOk : kExitNo;
}

int Heartbeat(Session& session, const InstanceArguments& arguments) {
  const std::string& id = arguments.ids.front();
  v1::HeartbeatRequest request;
  v1::Heartbeat* heartbeat = request.add_heartbeats();
  *heartbeat->mutable_instance() = IdOf(arguments, id);
  heartbeat->set_state(ParseState(arguments.state));
  heartbeat->set_note(arguments.note);
  heartbeat->set_check(arguments.check);
  const auto response = RegistryClient(session.client()).Heartbeat(request);
  if (!response.ok()) return session.Fail(response.status());
  const bool found = response->not_found().empty();
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}, {"found", found}});
  } else {
    session.out() << "service " << Printable(arguments.service.service)
                  << (found ? " heard of " : " has no instance ") << Printable(id);
    if (!arguments.check.empty())
      session.out() << (found ? ", " : " with a TTL check ") << Printable(arguments.check);
    session.out() << '\n';
  }
  return found ? kExitOk : kExitNo;
}

// What became of an instance by a change.
int Changed(Session& session, const v1::RegistryHeader& header, const v1::Instance& instance) {
  if (session.json()) {
    session.PrintJson({{"header", ToJson(header)}, {"instance", ToJson(instance)}});
  } else {
    PrintInstance(session.out(), instance);
  }
  return kExitOk;
}

int Drain(Session& session, const InstanceArguments& arguments) {
  v1::DrainRequest request;
  *request.mutable_instance() = IdOf(arguments, arguments.ids.front());
  request.set_cancel(arguments.cancel);
  request.set_note(arguments.note);
  const auto response = RegistryClient(session.client()).Drain(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  return Changed(session, response->header(), response->instance());
}

int EditInstance(Session& session, const InstanceArguments& arguments) {
  if (!arguments.weight.has_value() && arguments.set_metadata.empty() && arguments.remove_metadata.empty())
    return session.FailUsage(
        absl::InvalidArgumentError("say what to change: --weight, --meta or --remove-meta"));
  v1::EditRequest request;
  *request.mutable_instance() = IdOf(arguments, arguments.ids.front());
  request.set_note(arguments.note);
  if (arguments.weight.has_value()) request.set_weight(*arguments.weight);
  for (const std::string& text : arguments.set_metadata) {
    const absl::StatusOr<std::pair<std::string, std::string>> pair = ParsePair(text);
    if (!pair.ok()) return session.FailUsage(pair.status());
    (*request.mutable_set_metadata())[pair->first] = pair->second;
  }
  for (const std::string& key : arguments.remove_metadata) request.add_remove_metadata(key);
  const auto response = RegistryClient(session.client()).Edit(request);
  if (!response.ok()) return session.FailOrNo(response.status());
  return Changed(session, response->header(), response->instance());
}

int SetInstanceStatus(Session& session, const InstanceArguments& arguments) {
  const std::string& id = arguments.ids.front();
  if (!arguments.state.empty() || arguments.clear) {
    v1::SetStatusRequest request;
    *request.mutable_instance() = IdOf(arguments, id);
    request.set_state(ParseState(arguments.state));
    request.set_note(arguments.note);
    const auto response = RegistryClient(session.client()).SetStatus(request);
    if (!response.ok()) return session.FailOrNo(response.status());
    if (response->has_instance()) return Changed(session, response->header(), response->instance());
    if (session.json()) {
      session.PrintJson({{"header", ToJson(response->header())}});
    } else {
      session.out() << Printable(id) << " is not registered, and returns without a state set by hand\n";
    }
    return kExitOk;
  }
  v1::InspectInstanceRequest inspect;
  *inspect.mutable_instance() = IdOf(arguments, id);
  inspect.mutable_read()->set_stale(arguments.stale);
  const absl::StatusOr<v1::InspectInstanceResponse> found = RegistryClient(session.client()).Inspect(inspect);
  if (found.ok()) {
    if (session.json()) {
      session.PrintJson({{"header", ToJson(found->header())},
                         {"instance", ToJson(found->instance())},
                         {"times", InstanceTimesToJson(*found)}});
    } else {
      PrintInstance(session.out(), found->instance());
      PrintInstanceTimes(session.out(), *found);
    }
    if (!found->problem().empty()) session.Note(found->problem());
    session.NoteAge(found->header().age_ms());
    return kExitOk;
  }
  if (!absl::IsNotFound(found.status()) && !absl::IsInvalidArgument(found.status()))
    return session.Fail(found.status());
  // An error has no header, so ask again for the age of the answer.
  v1::DiscoverRequest request;
  *request.mutable_read() = inspect.read();
  request.set_namespace_(arguments.service.name_space);
  request.set_service(arguments.service.service);
  const auto response = RegistryClient(session.client()).Discover(request);
  if (!response.ok()) return session.Fail(response.status());
  for (const v1::Instance& instance : response->instances()) {
    // It may have registered just now.
    if (instance.id() == id) return Changed(session, response->header(), instance);
  }
  if (session.json()) {
    session.PrintJson({{"header", ToJson(response->header())}});
  } else {
    session.out() << "service " << Printable(arguments.service.service) << " has no instance "
                  << Printable(id) << '\n';
    NoteLastEvent(session, arguments.service, id);
    if (response->instances().empty()) NoteNearServices(session, arguments.service);
  }
  return kExitNo;
}

void AddRegister(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<RegisterArguments>();
  CLI::App* command = service.add_subcommand("register", "Add an instance of a service, or replace it");
  command->footer(
      "Without --ttl it is permanent: it stays until it is deregistered. With --keep the command goes on\n"
      "sending heartbeats until it is interrupted; then the TTL runs out and the instance turns critical.\n\n"
      "Examples:\n"
      "  cairn service register compute 10.0.0.7:5000\n"
      "  cairn service register compute 10.0.0.7:5000 --id c1 --zone north --tag blue --meta rack=12\n"
      "  cairn service register compute 10.0.0.7 --port grpc=5000 --port metrics=9100/http\n"
      "  cairn service register compute 10.0.0.7:5000 --check http/health --check tcp:9100\n"
      "  cairn service register compute 10.0.0.7:5000 --check ttl/disk=30s\n"
      "  cairn service register compute 10.0.0.7:5000 --ttl 15s --keep");
  AddService(*command, &arguments->service);
  command->add_option("address", arguments->address, "Where it listens: HOST, HOST:PORT or [IPV6]:PORT")
      ->required();
  command->add_option("--id", arguments->id, "Its id within the service; address and port when left out");
  command->add_option("--port", arguments->ports, "A further port, [NAME=]NUMBER[/PROTOCOL]; more than once")
      ->allow_extra_args(false);
  command->add_option("--zone", arguments->zone, "Where it runs");
  command
      ->add_option("--weight", arguments->weight, "Its share beside others; 0: only if there is nobody else")
      ->capture_default_str();
  command->add_option("--priority", arguments->priority, "Lower ones are used first")->capture_default_str();
  command->add_option("--version", arguments->version, "Version of the program");
  command->add_option("--tag", arguments->tags, "A tag; may be given more than once")
      ->allow_extra_args(false);
  command->add_option("--meta", arguments->metadata, "Metadata, KEY=VALUE; may be given more than once")
      ->allow_extra_args(false);
  command->add_option("--state", arguments->state, "The state it begins with; passing when left out")
      ->check(CLI::IsMember(SettableStates()));
  command->add_option("--ttl", arguments->ttl,
                      "Time without a heartbeat after which it turns critical, as in 30s; with --keep 30s");
  command
      ->add_option(
          "--check", arguments->checks,
          "A check that the members run: tcp, http, https or grpc, then [:PORT], then /PATH (http) "
          "or /SERVICE (grpc), as in http:8080/health; or ttl/NAME=TIME, which heartbeats report; may "
          "be given more than once")
      ->allow_extra_args(false);
  command->add_option("--check-interval", arguments->check_interval, "Time between two runs [10s]");
  command->add_option(
      "--remove-after", arguments->remove_after,
      "How long it stays critical before it is removed; three TTLs when left out, or for ever without a TTL");
  command->add_flag("--keep", arguments->keep, "Go on with heartbeats until interrupted");
  command->add_flag("--new", arguments->is_new, "Refuse to replace an instance with this id")
      ->excludes("--keep");
  Runs(command, action, arguments, Register);
}

void AddGeneration(CLI::App& command, InstanceArguments* arguments) {
  command.add_option("--generation", arguments->generation, "Only this life of it; 0: whichever there is");
}

CLI::App* AddWithId(CLI::App& service, const std::string& name, const std::string& what,
                    const std::shared_ptr<InstanceArguments>& arguments) {
  CLI::App* command = service.add_subcommand(name, what);
  AddService(*command, &arguments->service);
  arguments->ids.resize(1);
  command->add_option("id", arguments->ids.front(), "Id of the instance")->required();
  AddGeneration(*command, arguments.get());
  return command;
}

CLI::App* AddForOne(CLI::App& service, const std::string& name, const std::string& what,
                    const std::shared_ptr<InstanceArguments>& arguments) {
  CLI::App* command = AddWithId(service, name, what, arguments);
  command->add_option("--note", arguments->note, "Why, for those who look");
  return command;
}

void AddInstanceEdit(CLI::App& service, Action* action) {
  auto arguments = std::make_shared<InstanceArguments>();
  CLI::App* command = AddForOne(service, "edit", "Change the weight or metadata of an instance", arguments);
  command->footer(
      "The change lasts until the program or its agent starts again. Its heartbeats and checks go on.\n"
      "Ends with 3 when there is no such instance.\n\n"
      "Examples:\n"
      "  cairn service edit compute c1 --weight 5\n"
      "  cairn service edit compute c1 --meta canary=true --remove-meta rack");
  command->add_option("--weight", arguments->weight,
                      "Its share beside others; 0: only if there is nobody else");
  command
      ->add_option("--meta", arguments->set_metadata, "Set metadata, KEY=VALUE; may be given more than once")
      ->allow_extra_args(false);
  command
      ->add_option("--remove-meta", arguments->remove_metadata,
                   "Remove this key; may be given more than once")
      ->allow_extra_args(false);
  Runs(command, action, arguments, EditInstance);
}

}  // namespace

void AddServiceChanges(CLI::App& service, Action* action) {
  AddRegister(service, action);

  auto removed = std::make_shared<InstanceArguments>();
  CLI::App* deregister = service.add_subcommand("deregister", "Remove instances, at once");
  deregister->footer(
      "Ends with 3 when one was not there.\n\n"
      "Examples:\n"
      "  cairn service deregister compute 10.0.0.7:5000\n"
      "  cairn service deregister compute c1 c2 c3");
  AddService(*deregister, &removed->service);
  AddPositionalList(*deregister, "id", &removed->ids, "Ids of instances")->required();
  AddGeneration(*deregister, removed.get());
  Runs(deregister, action, removed, Deregister);

  auto heard = std::make_shared<InstanceArguments>();
  CLI::App* heartbeat = AddForOne(service, "heartbeat", "Say that an instance lives, or how it is", heard);
  heartbeat->footer(
      "For scripts that look after an instance or one of its TTL checks. Ends with 3 when there is no such\n"
      "instance or check.\n\n"
      "Examples:\n"
      "  cairn service heartbeat compute c1\n"
      "  cairn service heartbeat compute c1 warning --check disk --note '91 % full'");
  heartbeat->add_option("state", heard->state, "How it is; as before when left out")
      ->check(CLI::IsMember(SettableStates()));
  heartbeat->add_option("--check", heard->check, "One of its TTL checks alone; needs the state");
  Runs(heartbeat, action, heard, Heartbeat);

  auto drained = std::make_shared<InstanceArguments>();
  CLI::App* drain = AddForOne(service, "drain", "Give an instance no new work, or new work again", drained);
  drain->footer(
      "Stands above its checks and above a status set by hand, until it is cancelled or the program or\n"
      "its agent starts again. After an unchanged registration, it lasts only while enough others are "
      "healthy.\n\n"
      "Examples:\n"
      "  cairn service drain compute c1 --note 'moves to another host'\n"
      "  cairn service drain compute c1 --cancel");
  drain->add_flag("--cancel", drained->cancel, "Back into use");
  Runs(drain, action, drained, Drain);

  auto set = std::make_shared<InstanceArguments>();
  CLI::App* status = AddForOne(service, "status", "Show an instance, or set its state by hand", set);
  status->footer(
      "A state set by hand stands above TTL and checks, over new registrations too, until it is cleared.\n"
      "An unhealthy one also outlasts a removal by a week, for the same id and address.\n"
      "Ends with 3 when there is no such instance.\n\n"
      "Examples:\n"
      "  cairn service status compute c1\n"
      "  cairn service status compute c1 critical --note 'wrong data, see ticket 4711'\n"
      "  cairn service status compute c1 --clear");
  CLI::Option* state = status->add_option("state", set->state, "The state to set; shown when left out")
                           ->check(CLI::IsMember(SettableStates()));
  CLI::Option* clear =
      status->add_flag("--clear", set->clear, "Let TTL and checks decide again")->excludes(state);
  status->add_flag("--stale", set->stale, "Show what the member has, also without a quorum")
      ->excludes(state, clear);
  Runs(status, action, set, SetInstanceStatus);

  AddInstanceEdit(service, action);
}

}  // namespace cairn::client
