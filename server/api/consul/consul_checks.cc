#include "server/api/consul/consul_checks.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "boost/asio/ip/address.hpp"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

using cairn::v1::Check;
using cairn::v1::Instance;

// Each followed by the check's id within the registry.
constexpr char kId[] = "consul-check-id-";  // as the client knows it, where that is another
constexpr char kName[] = "consul-check-name-";
constexpr char kNotes[] = "consul-check-notes-";
// Of the instance's own TTL.
constexpr char kOwnName[] = "consul-check-name";
constexpr char kOwnNotes[] = "consul-check-notes";
constexpr int64_t kMaxMs = 3'600'000;
constexpr uint32_t kLeastIntervalMs = 1'000;
constexpr uint32_t kMaxTtlS = 86'400;
constexpr uint32_t kLongestRemoveAfterS = 30 * 86'400;
// As Consul's shortest: a service that restarts is not to go.
constexpr uint32_t kShortestRemoveAfterS = 60;

template <typename... Parts>
absl::Status WrongCheck(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

// Empty: it is not there. INVALID_ARGUMENT: it is no text.
absl::StatusOr<std::string> Text(const ConsulJson& check, std::string_view name) {
  const ConsulJson* field = FindField(check, name);
  if (field == nullptr) return std::string();
  if (!field->is_string()) return WrongCheck(std::string(name), " is not a text");
  return field->get<std::string>();
}

absl::Status ReadTime(const ConsulJson& check, const char* name, uint32_t* out) {
  const absl::StatusOr<std::string> text = Text(check, name);
  if (!text.ok() || text->empty()) return text.status();
  const absl::StatusOr<absl::Duration> time = ParseConsulDuration(*text);
  if (!time.ok()) return WrongCheck(name, " ", std::string(time.status().message()));
  *out = static_cast<uint32_t>(std::clamp<int64_t>(absl::ToInt64Milliseconds(*time), 1, kMaxMs + 1));
  return absl::OkStatus();
}

// Seconds after which a critical service is to go; 0: never.
absl::Status ReadRemoval(const ConsulJson& check, uint32_t* out) {
  const absl::StatusOr<std::string> text = Text(check, "DeregisterCriticalServiceAfter");
  if (!text.ok() || text->empty()) return text.status();
  const absl::StatusOr<absl::Duration> after = ParseConsulDuration(*text);
  if (!after.ok())
    return WrongCheck("DeregisterCriticalServiceAfter ", std::string(after.status().message()));
  const int64_t seconds = absl::ToInt64Seconds(absl::Ceil(*after, absl::Seconds(1)));
  if (seconds == 0) return absl::OkStatus();
  *out = static_cast<uint32_t>(
      std::clamp<int64_t>(seconds, int64_t{kShortestRemoveAfterS}, int64_t{kLongestRemoveAfterS}));
  return absl::OkStatus();
}

// Consul counts the runs before the one that decides.
absl::Status ReadRuns(const ConsulJson& check, const char* name, uint32_t* out) {
  *out = 1;
  const ConsulJson* field = FindField(check, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_number_integer() || field->get<double>() < 0 || field->get<double>() > 99) {
    return WrongCheck(name, " is not a whole number from 0 to 99");
  }
  *out = field->get<uint32_t>() + 1;
  return absl::OkStatus();
}

bool IsTrue(const ConsulJson& check, const char* name) {
  const ConsulJson* field = FindField(check, name);
  return field != nullptr && field->is_boolean() && field->get<bool>();
}

bool IsLoopback(const std::string& host) {
  if (host == "localhost") return true;
  boost::system::error_code is_name;
  const auto address = boost::asio::ip::make_address(host, is_name);
  return !is_name && address.is_loopback();
}

// "HOST:PORT", "[IPV6]:PORT", with a port unless there is a default.
absl::Status ReadTarget(const char* kind, std::string_view target, uint32_t default_port,
                        const Instance& instance, Check* check) {
  std::string host;
  std::string_view port;
  const size_t end = target.starts_with('[') ? target.find(']') : std::string_view::npos;
  if (end != std::string_view::npos) {
    host = target.substr(1, end - 1);
    port = target.substr(end + 1);
  } else {
    host = target.substr(0, target.find(':'));
    port = target.substr(host.size());
  }
  uint32_t number = default_port;
  if (!port.empty()) {
    const std::string_view digits = port.substr(1);
    if (port[0] != ':' || !absl::SimpleAtoi(absl::string_view(digits.data(), digits.size()), &number))
      number = 0;
  }
  if (number == 0 || number > 65'535) {
    return WrongCheck(kind, " \"", std::string(target), "\" has no port: write it as HOST:PORT");
  }
  if (host != instance.address() && !IsLoopback(host)) {
    return WrongCheck(kind, " check of ", host, ", but the service's address is ", instance.address(),
                      ": checks go to the service's own address; register it under the one that is checked");
  }
  check->set_port(number);
  return absl::OkStatus();
}

absl::Status ReadHttp(const ConsulJson& json, const std::string& url, const Instance& instance,
                      Check* check) {
  for (const char* name : {"Header", "Body", "TLSServerName"}) {
    const ConsulJson* field = FindField(json, name);
    const bool says_nothing = field == nullptr || (field->is_string() ? *field == "" : field->empty());
    if (!says_nothing) return WrongCheck(name, " is not sent with checks in this version: leave it out");
  }
  const absl::StatusOr<std::string> method = Text(json, "Method");
  if (!method.ok()) return method.status();
  if (!method->empty() && *method != "GET")
    return WrongCheck("Method ", *method, ": checks are GET in this version");
  std::string_view rest = url;
  const bool tls = rest.starts_with("https://");
  if (!tls && !rest.starts_with("http://"))
    return WrongCheck("HTTP \"", url, "\" does not begin with http:// or https://");
  rest.remove_prefix(tls ? 8 : 7);
  const size_t slash = rest.find_first_of("/?");
  const std::string path(slash == std::string_view::npos ? std::string_view() : rest.substr(slash));
  if (path.starts_with('?')) return WrongCheck("HTTP \"", url, "\": write a / before the query");
  check->mutable_http()->set_path(path);
  check->mutable_http()->set_tls(tls);
  check->mutable_http()->set_tls_skip_verify(tls && IsTrue(json, "TLSSkipVerify"));
  return ReadTarget("HTTP", rest.substr(0, slash), tls ? 443 : 80, instance, check);
}

absl::Status ReadGrpc(const ConsulJson& json, const std::string& target, const Instance& instance,
                      Check* check) {
  const size_t slash = target.find('/');
  check->mutable_grpc()->set_service(slash == std::string::npos ? std::string() : target.substr(slash + 1));
  const bool tls = IsTrue(json, "GRPCUseTLS");
  check->mutable_grpc()->set_tls(tls);
  check->mutable_grpc()->set_tls_skip_verify(tls && IsTrue(json, "TLSSkipVerify"));
  return ReadTarget("GRPC", std::string_view(target).substr(0, slash), 0, instance, check);
}

absl::Status ReadTtl(const std::string& text, Check* check) {
  const absl::StatusOr<absl::Duration> ttl = ParseConsulDuration(text);
  if (!ttl.ok()) return WrongCheck("TTL ", std::string(ttl.status().message()));
  if (*ttl <= absl::ZeroDuration() || *ttl > absl::Seconds(kMaxTtlS))
    return WrongCheck("TTL ", text, ": more than 0s and at most 24h is wanted");
  check->mutable_ttl()->set_ttl_s(
      static_cast<uint32_t>(absl::ToInt64Seconds(absl::Ceil(*ttl, absl::Seconds(1)))));
  return absl::OkStatus();
}

// Of a check that the members run.
absl::Status ReadRhythm(const ConsulJson& json, Check* check) {
  uint32_t interval = 0;
  uint32_t timeout = 0;
  uint32_t passing = 0;
  uint32_t failing = 0;
  absl::Status status = ReadTime(json, "Interval", &interval);
  if (status.ok()) status = ReadTime(json, "Timeout", &timeout);
  if (status.ok() && interval == 0) status = WrongCheck("the check has no Interval: write it like \"10s\"");
  if (status.ok()) status = ReadRuns(json, "SuccessBeforePassing", &passing);
  if (status.ok()) status = ReadRuns(json, "FailuresBeforeCritical", &failing);
  check->set_interval_ms(std::max(interval, kLeastIntervalMs));
  check->set_timeout_ms(std::min(timeout, check->interval_ms()));
  check->set_passing_after(passing);
  check->set_failing_after(failing);
  return status;
}

// What the check does: the one of four kinds that it names.
absl::Status ReadKind(const ConsulJson& json, const Instance& instance, Check* check) {
  const absl::StatusOr<std::string> ttl = Text(json, "TTL");
  const absl::StatusOr<std::string> http = Text(json, "HTTP");
  const absl::StatusOr<std::string> tcp = Text(json, "TCP");
  const absl::StatusOr<std::string> grpc = Text(json, "GRPC");
  int kinds = 0;
  for (const auto* text : {&ttl, &http, &tcp, &grpc}) {
    if (!text->ok()) return text->status();
    if (!(*text)->empty()) ++kinds;
  }
  if (kinds == 0) return WrongCheck("the check is none of TTL, HTTP, TCP and GRPC");
  if (kinds > 1) return WrongCheck("a check is one of TTL, HTTP, TCP and GRPC: make several of it");
  if (!ttl->empty()) return ReadTtl(*ttl, check);
  absl::Status status;
  if (!http->empty()) status = ReadHttp(json, *http, instance, check);
  if (!tcp->empty()) {
    check->mutable_tcp();
    status = ReadTarget("TCP", *tcp, 0, instance, check);
  }
  if (!grpc->empty()) status = ReadGrpc(json, *grpc, instance, check);
  return status.ok() ? ReadRhythm(json, check) : status;
}

absl::Status RefuseKinds(const ConsulJson& check) {
  for (const char* kind : {"UDP", "H2PING", "AliasService", "AliasNode"}) {
    if (FindField(check, kind) == nullptr) continue;
    return WrongCheck(kind,
                      " checks are not run by this version: give the check a TTL and report to it with "
                      "agent/check/pass");
  }
  for (const char* kind : {"Script", "Args", "DockerContainerID", "OSService"}) {
    if (FindField(check, kind) == nullptr) continue;
    return WrongCheck(
        kind, " checks are never run by the server: run it beside the service and report to a TTL check");
  }
  return absl::OkStatus();
}

std::string CheckMetaOf(const Instance& instance, const std::string& key) {
  const auto found = instance.metadata().find(key);
  return found == instance.metadata().end() ? std::string() : found->second;
}

void SetMeta(const std::string& key, const std::string& text, Instance* instance) {
  if (!text.empty()) (*instance->mutable_metadata())[key] = text;
}

// As Consul's clients know it.
std::string IdOf(const Instance& instance, const Check& check) {
  const std::string id = CheckMetaOf(instance, kId + check.id());
  return id.empty() ? check.id() : id;
}

const char* TypeOf(const Check& check) {
  return check.has_ttl() ? "ttl" : check.has_http() ? "http" : check.has_tcp() ? "tcp" : "grpc";
}

const Check* FindCheck(const std::string& known_as, const Instance& instance) {
  const auto found = std::find_if(instance.checks().begin(), instance.checks().end(),
                                  [&](const Check& check) { return check.id() == known_as; });
  return found == instance.checks().end() ? nullptr : &*found;
}

// Whether it is that of the TTL that the instance has as a whole.
bool IsOwnCheck(const std::string& id, const Instance& instance) {
  return !id.empty() && CheckIdOf(instance) == id;
}

// The id under which a check goes on whose own another has taken.
std::string ReplacedIdOf(const std::string& id, const Instance& instance) {
  const std::string service = ServiceIdOf(instance);
  return absl::StrCat(service.empty() ? "node" : "service:" + service, ":", id, ":replaced");
}

// nullptr: it has come to nothing yet.
const cairn::v1::CheckStatus* FindStatus(const std::string& known_as, const Instance& instance) {
  const auto& all = instance.check_status();
  const auto found = std::find_if(
      all.begin(), all.end(), [&](const cairn::v1::CheckStatus& status) { return status.id() == known_as; });
  return found == all.end() ? nullptr : &*found;
}

// With its texts, from another instance.
void CopyCheck(const Instance& from, const Check& check, const std::string& new_id, Instance* instance) {
  Check* copy = instance->add_checks();
  *copy = check;
  copy->set_id(storage::ConsulRunCheckId(new_id));
  if (copy->id() != new_id) SetMeta(kId + copy->id(), new_id, instance);
  SetMeta(kName + copy->id(), CheckMetaOf(from, kName + check.id()), instance);
  SetMeta(kNotes + copy->id(), CheckMetaOf(from, kNotes + check.id()), instance);
}

}  // namespace

absl::Status AddCheck(const ConsulJson& json, const std::string& default_id, Instance* instance) {
  if (!json.is_object()) return WrongCheck("Check is not a JSON object");
  Check check;
  absl::Status status = RefuseKinds(json);
  if (status.ok()) status = ReadKind(json, *instance, &check);
  uint32_t removal = 0;
  if (status.ok()) status = ReadRemoval(json, &removal);
  if (!status.ok()) return status;
  check.set_remove_after_s(removal);
  std::string id = default_id;
  std::string texts[5];
  for (size_t i = 0; const char* name : {"Status", "Name", "Notes", "ID", "CheckID"}) {
    absl::StatusOr<std::string> text = Text(json, name);
    if (!text.ok()) return text.status();
    texts[i++] = *std::move(text);
  }
  const auto& [begin, name, notes, first_id, last_id] = texts;
  if (!begin.empty()) {
    const auto state = ParseConsulStatus(begin);
    if (!state) return WrongCheck("Status is not passing, warning or critical");
    check.set_begin_state(*state);
  }
  if (!first_id.empty()) id = first_id;
  if (!last_id.empty()) id = last_id;
  check.set_id(storage::ConsulRunCheckId(id));
  for (const std::string& former : {id, ReplacedIdOf(id, *instance)}) RemoveCheck(former, instance);
  if (check.id() != id) SetMeta(kId + check.id(), id, instance);
  SetMeta(kName + check.id(), name, instance);
  SetMeta(kNotes + check.id(), notes, instance);
  *instance->add_checks() = std::move(check);
  return absl::OkStatus();
}

bool HasCheck(const std::string& id, const Instance& instance) {
  return IsOwnCheck(id, instance) || FindCheck(storage::ConsulRunCheckId(id), instance) != nullptr;
}

std::optional<std::string> ReportedCheck(const std::string& id, const Instance& instance) {
  const Check* check = FindCheck(storage::ConsulRunCheckId(id), instance);
  if (check != nullptr) return check->has_ttl() ? std::optional(check->id()) : std::nullopt;
  return IsOwnCheck(id, instance) ? std::optional(std::string()) : std::nullopt;
}

bool RemoveCheck(const std::string& id, Instance* instance) {
  if (IsOwnCheck(id, *instance)) {
    instance->clear_ttl_s();
    instance->clear_remove_after_s();
    instance->clear_state();
    for (const char* key : {storage::kConsulCheckId, kOwnName, kOwnNotes})
      instance->mutable_metadata()->erase(key);
    return true;
  }
  const std::string known_as = storage::ConsulRunCheckId(id);
  if (FindCheck(known_as, *instance) == nullptr) return false;
  auto& checks = *instance->mutable_checks();
  checks.erase(std::remove_if(checks.begin(), checks.end(),
                              [&](const Check& check) { return check.id() == known_as; }),
               checks.end());
  for (const char* key : {kId, kName, kNotes}) instance->mutable_metadata()->erase(key + known_as);
  return true;
}

void KeepChecks(const Instance& known, Instance* instance) {
  std::set<std::string> renewed;  // what was replaced, and is there again
  for (const Check& check : instance->checks()) renewed.insert(ReplacedIdOf(IdOf(*instance, check), known));
  for (const Check& check : known.checks()) {
    const std::string id = IdOf(known, check);
    if (HasCheck(id, *instance) || renewed.contains(id)) continue;
    CopyCheck(known, check, id, instance);
    // It goes on from where it is.
    if (check.has_ttl()) instance->mutable_checks()->rbegin()->clear_begin_state();
  }
  const std::string own = CheckIdOf(known);
  if (own.empty() || HasCheck(own, *instance)) return;
  Check check;
  check.mutable_ttl()->set_ttl_s(known.ttl_s());
  check.set_begin_state(TtlStateOf(known));
  CopyCheck(known, check, own, instance);
  const std::string& known_as = instance->checks().rbegin()->id();
  SetMeta(kName + known_as, CheckMetaOf(known, kOwnName), instance);
  SetMeta(kNotes + known_as, CheckMetaOf(known, kOwnNotes), instance);
}

std::vector<std::string> SharedChecks(const Instance& one, const Instance& other) {
  std::vector<std::string> shared;
  for (const Check& check : one.checks()) {
    std::string id = IdOf(one, check);
    if (HasCheck(id, other)) shared.push_back(std::move(id));
  }
  return shared;
}

void RenameCheck(const Instance& known, const std::string& id, Instance* instance) {
  const std::string new_id = ReplacedIdOf(id, known);
  if (IsOwnCheck(id, known)) {
    SetMeta(storage::kConsulCheckId, new_id, instance);
    return;
  }
  const std::string known_as = storage::ConsulRunCheckId(id);
  const Check* found = FindCheck(known_as, *instance);
  if (found == nullptr) return;
  Check check = *found;
  const cairn::v1::CheckStatus* status = FindStatus(known_as, known);
  if (status != nullptr && status->state() != cairn::v1::INSTANCE_STATE_STARTING)
    check.set_begin_state(status->state());
  RemoveCheck(id, instance);
  RemoveCheck(new_id, instance);
  CopyCheck(known, check, new_id, instance);
}

std::vector<ConsulJson> ChecksJson(const Instance& instance) {
  std::vector<ConsulJson> all;
  ConsulJson tags = ConsulJson::array();
  for (const std::string& tag : instance.tags()) tags.push_back(tag);
  const std::string service = IsConsulNode(instance) ? std::string() : instance.service();
  const auto add = [&](const std::string& id, std::string name, std::string_view status,
                       const std::string& notes, const std::string& output, const char* type) {
    if (name.empty()) name = "Service '" + service + "' check";
    all.push_back({{"Node", NodeOf(instance)},
                   {"CheckID", id},
                   {"Name", std::move(name)},
                   {"Status", status},
                   {"Notes", notes},
                   {"Output", output},
                   {"ServiceID", ServiceIdOf(instance)},
                   {"ServiceName", service},
                   {"ServiceTags", tags},
                   {"Type", type},
                   {"Definition", ConsulJson::object()},
                   {"CreateIndex", instance.create_revision()},
                   {"ModifyIndex", instance.mod_revision()}});
  };
  if (const std::string maintenance = NodeMaintenanceOf(instance); !maintenance.empty()) {
    add("_node_maintenance", "Node Maintenance Mode", "critical", "", maintenance, "maintenance");
  }
  const std::string own = CheckIdOf(instance);
  const std::string note = (instance.draining() ? "draining: " : "") + instance.note();
  // Nothing else would say why it is not to be used.
  const bool is_decided = IsSetByHand(instance) || instance.checks().empty();
  if (own.empty() && is_decided && instance.state() != cairn::v1::INSTANCE_STATE_PASSING) {
    add("_service_maintenance:" + ServiceIdOf(instance), "Service Maintenance Mode",
        StatusOf(instance.state()), "", note, "maintenance");
  }
  for (const Check& check : instance.checks()) {
    const cairn::v1::CheckStatus* status = FindStatus(check.id(), instance);
    if (status == nullptr) continue;
    add(IdOf(instance, check), CheckMetaOf(instance, kName + check.id()), StatusOf(status->state()),
        CheckMetaOf(instance, kNotes + check.id()), status->note(), TypeOf(check));
  }
  if (!own.empty()) {
    add(own, CheckMetaOf(instance, kOwnName), StatusOf(TtlStateOf(instance)),
        CheckMetaOf(instance, kOwnNotes), instance.expired() ? "TTL expired" : note, "ttl");
  }
  return all;
}

Instance SampleOfConsul() {
  Instance sample = InstanceOfNode({.address = "127.0.0.1", .node = "127.0.0.1"});
  sample.add_tags("tag");
  sample.add_checks()->set_id("check");
  sample.add_check_status()->set_id("check");
  return sample;
}

}  // namespace cairn::server
