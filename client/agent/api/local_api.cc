#include "client/agent/api/local_api.h"

#include <optional>
#include <random>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/agent/api/agent_metrics.h"
#include "client/registry_client.h"
#include "client/terminal/text.h"
#include "common/escapes.h"
#include "common/instance/calls.h"
#include "common/names/names.h"
#include "common/utf8.h"
#include "google/protobuf/util/json_util.h"

namespace cairn::agent {
namespace {

using client::Json;

constexpr size_t kMostPickers = 1024;

LocalAnswer JsonAnswer(const Json& json, unsigned status = 200) {
  return {status, json.dump(-1, ' ', false, Json::error_handler_t::replace)};
}

unsigned HttpStatusOf(const absl::Status& status) {
  if (absl::IsNotFound(status)) return 404;
  if (absl::IsFailedPrecondition(status)) return 409;
  if (absl::IsResourceExhausted(status)) return 413;
  return absl::IsUnavailable(status) ? 503 : 400;
}

LocalAnswer Refuse(const absl::Status& status, const std::string& hint) {
  const Json json = {{"code", absl::StatusCodeToString(status.code())},
                     {"message", std::string(status.message())},
                     {"hint", hint}};
  return JsonAnswer(json, HttpStatusOf(status));
}

LocalAnswer RefuseLookup(const absl::Status& status) {
  if (absl::IsInvalidArgument(status)) return Refuse(status, "leave them out");
  return Refuse(status,
                absl::IsNotFound(status)
                    ? "name it under watch: in the agent's configuration file, and reload; or ask a member"
                    : "try again shortly, or allow older answers");
}

LocalAnswer RefuseChange(const absl::Status& status) {
  if (absl::IsFailedPrecondition(status)) return Refuse(status, "change the file, and reload the agent");
  if (absl::IsNotFound(status)) return Refuse(status, "ask the agent with which it was registered");
  if (absl::IsInvalidArgument(status))
    return Refuse(status, R"(send {"name": "NAME", "address": "HOST:PORT"})");
  return Refuse(status, "nothing has changed");
}

std::vector<std::pair<std::string, std::string>> ParametersOf(const std::string& query) {
  std::vector<std::pair<std::string, std::string>> parameters;
  for (const absl::string_view part : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(part, absl::MaxSplits('=', 1));
    parameters.emplace_back(PercentDecode(pair.first, ' '), PercentDecode(pair.second, ' '));
  }
  return parameters;
}

// Returns what follows `prefix` in the path, decoded.
std::optional<std::string> NameBelow(const std::string& path, std::string_view prefix) {
  if (!path.starts_with(prefix)) return std::nullopt;
  std::string name = PercentDecode(path.substr(prefix.size()), '+');
  if (name.empty() || !IsUtf8(name)) return std::nullopt;
  return name;
}

std::vector<balance::Candidate> CandidatesOf(const client::ServiceState& state,
                                             const v1::Selector& selector) {
  std::vector<balance::Candidate> candidates;
  candidates.reserve(state.instances.size());
  for (const v1::Instance& instance : state.instances) {
    candidates.push_back(
        meaning::CandidateOf(instance, client::IsHealthy(instance) && Matches(instance, selector)));
  }
  return candidates;
}

bool SetFlag(const std::string& value, bool* flag) {
  *flag = true;
  return value.empty() || absl::SimpleAtob(value, flag);
}

// One parameter, named as the fields of DiscoverRequest, its selector and its read options are.
bool SetParameter(const std::string& name, const std::string& value, v1::DiscoverRequest* request) {
  v1::Selector& selector = *request->mutable_selector();
  v1::ReadOptions& read = *request->mutable_read();
  bool flag = false;
  uint32_t limit = 0;
  uint64_t max_age_ms = 0;
  int64_t min_revision = 0;
  const size_t colon = value.find(':');
  if (name == "service") {
    request->set_service(value);
  } else if (name == "namespace") {
    request->set_namespace_(value);
  } else if (name == "tags") {
    selector.add_tags(value);
  } else if (name == "version") {
    selector.set_version(value);
  } else if (name == "zone") {
    selector.set_zone(value);
  } else if (name == "metadata" && colon != std::string::npos) {
    (*selector.mutable_metadata())[value.substr(0, colon)] = value.substr(colon + 1);
  } else if ((name == "only_healthy" || name == "onlyHealthy") && SetFlag(value, &flag)) {
    selector.set_only_healthy(flag);
  } else if (name == "stale" && SetFlag(value, &flag)) {
    read.set_stale(flag);
  } else if (name == "limit" && absl::SimpleAtoi(value, &limit)) {
    request->set_limit(limit);
  } else if ((name == "max_age_ms" || name == "maxAgeMs") && absl::SimpleAtoi(value, &max_age_ms)) {
    read.set_max_age_ms(max_age_ms);
  } else if ((name == "min_revision" || name == "minRevision") && absl::SimpleAtoi(value, &min_revision)) {
    read.set_min_revision(min_revision);
  } else {
    return false;
  }
  return true;
}

absl::Status ReadParameters(const std::string& query, v1::DiscoverRequest* request) {
  for (const auto& [name, value] : ParametersOf(query)) {
    if (!IsUtf8(name) || !IsUtf8(value) || !SetParameter(name, value, request)) {
      return absl::InvalidArgumentError(absl::StrCat("?", client::Printable(name), "=",
                                                     client::Printable(value),
                                                     ": no such parameter, or not a value of it"));
    }
  }
  return absl::OkStatus();
}

LocalAnswer RefuseParameter(const absl::Status& status) {
  return Refuse(status, "docs/openapi/registry.yaml describes what is wanted");
}

}  // namespace

LocalAnswer LocalApi::Answer(const LocalRequest& request) {
  const std::pair<std::string, std::string> parts = absl::StrSplit(request.target, absl::MaxSplits('?', 1));
  const auto& [path, query] = parts;
  if (request.method == "GET") {
    if (path == "/health") return JsonAnswer(Health());
    if (path == "/metrics") return Metrics();
    if (path == "/v1/registry/discover") return Discover(query);
    if (path == "/gossip/members") return Members();
    if (const auto name = NameBelow(path, "/discover/")) return Pick(*name, query);
  } else if (request.method == "POST" && registrations_ != nullptr) {
    if (path == "/register") return Register(request.body);
  } else if (request.method == "DELETE" && registrations_ != nullptr) {
    if (const auto name = NameBelow(path, "/unregister/")) return Unregister(*name, query);
  }
  return Refuse(absl::NotFoundError(absl::StrCat("there is no ", request.method, " ", JsonAnswer(path).json)),
                absl::StrCat("the agent has /health, /metrics, /discover/NAME and /v1/registry/discover",
                             registrations_ == nullptr
                                 ? "; for all else ask a member"
                                 : ", POST /register, DELETE /unregister/NAME and /gossip/members"));
}

Json LocalApi::Health() const {
  Json json = {{"services", services_.Report()}, {"watched", watched_.Report()}, {"files", files_.Report()}};
  if (gossip_ != nullptr) json["gossip"] = gossip_->Report();
  if (consul_ != nullptr) json["consul"] = consul_->Report();
  return json;
}

LocalAnswer LocalApi::Metrics() const {
  std::string text = MetricsOf(Health());
  text.pop_back();
  return {200, std::move(text), "", "text/plain; version=0.0.4; charset=utf-8"};
}

LocalAnswer LocalApi::Members() const {
  if (gossip_ == nullptr) {
    return Refuse(absl::NotFoundError("this agent does not gossip"),
                  "docs/guides/gossip.md says how to turn that on");
  }
  Json json = gossip_->Report();
  json["members"] = gossip_->pool().Members();
  return JsonAnswer(json);
}

LocalAnswer LocalApi::Pick(const std::string& name, const std::string& query) {
  v1::DiscoverRequest request;
  if (absl::Status read = ReadParameters(query, &request); !read.ok()) return RefuseParameter(read);
  if (!request.service().empty() || request.limit() != 0)
    return Refuse(absl::InvalidArgumentError("?service= and ?limit= have no effect here"), "leave them out");
  const WatchConfig service{std::string(server::NamespaceOrDefault(request.namespace_())), name};
  if (absl::Status known = watched_.CheckAnswerable(service, request.read()); !known.ok())
    return RefuseLookup(known);
  const std::shared_ptr<const client::ServiceState> state = watched_.StateOf(service);
  LocalAnswer answer;
  if (state->instances.empty()) {
    answer = Refuse(absl::NotFoundError(absl::StrCat("no address is registered for \"", name, "\"")),
                    "POST /register adds one");
  } else if (const v1::Instance* instance =
                 NextInstance(absl::StrCat(name, "\n", query), request.selector(), state)) {
    answer = JsonAnswer({{"address", client::TargetOf(*instance).value_or("")}});
  } else {
    answer = Refuse(
        absl::UnavailableError(absl::StrCat("no instance of \"", name, "\" is healthy",
                                            request.selector().ByteSizeLong() == 0 ? "" : " and selected")),
        "GET /v1/registry/discover?service=NAME shows their states");
  }
  answer.source = watched_.SourceOf(service);
  return answer;
}

const v1::Instance* LocalApi::NextInstance(const std::string& question, const v1::Selector& selector,
                                           const std::shared_ptr<const client::ServiceState>& state) {
  if (picks_.size() >= kMostPickers && !picks_.contains(question)) picks_.clear();
  Picks& picks = picks_[question];
  if (picks.picker == nullptr) picks.picker = balance::MakePicker({.seed = std::random_device{}()});
  if (std::exchange(picks.state, state) != state) picks.picker->Update(CandidatesOf(*state, selector));
  const std::optional<size_t> picked = picks.picker->Pick({});
  return picked ? &state->instances[*picked] : nullptr;
}

LocalAnswer LocalApi::Register(const std::string& body) {
  const absl::StatusOr<v1::Instance> instance = registrations_->Register(body);
  if (!instance.ok()) return RefuseChange(instance.status());
  return JsonAnswer(
      {{"name", instance->service()},
       {"address", client::TargetOf(WithOwnAddress(*instance, services_.own_address())).value_or("")}});
}

LocalAnswer LocalApi::Unregister(const std::string& name, const std::string& query) {
  WatchConfig service{"default", name};
  std::string address;
  for (const auto& [parameter, value] : ParametersOf(query)) {
    // A mistyped name or an unset variable in a script must not remove all instances.
    if (value.empty() || (parameter != "address" && parameter != "namespace")) {
      return Refuse(absl::InvalidArgumentError(
                        absl::StrCat("?", client::Printable(parameter), "= is unknown or empty")),
                    "the parameters are address and namespace; without address, all instances are removed");
    }
    (parameter == "address" ? address : service.name_space) = value;
  }
  const absl::StatusOr<int> removed = registrations_->Unregister(service, address);
  if (!removed.ok()) return RefuseChange(removed.status());
  return JsonAnswer({{"name", name}, {"removed", *removed}});
}

LocalAnswer LocalApi::Discover(std::string query) const {
  v1::DiscoverRequest request;
  if (absl::Status read = ReadParameters(query, &request); !read.ok()) return RefuseParameter(read);
  if (request.service().empty()) {
    return Refuse(absl::InvalidArgumentError("which service?"), "add ?service=NAME");
  }
  const absl::StatusOr<v1::DiscoverResponse> response = watched_.Discover(request);
  if (!response.ok()) return RefuseLookup(response.status());
  google::protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;  // as members answer
  std::string json;
  const auto printed = google::protobuf::util::MessageToJsonString(*response, &json, options);
  if (!printed.ok())
    return Refuse(absl::InternalError(std::string(printed.message())), "look at the agent's log");
  const std::string name_space(server::NamespaceOrDefault(request.namespace_()));
  return {200, std::move(json), watched_.SourceOf({name_space, request.service()})};
}

}  // namespace cairn::agent
