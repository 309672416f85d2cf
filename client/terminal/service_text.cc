#include "client/terminal/service_text.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdint>
#include <map>
#include <sstream>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/strip.h"
#include "client/registry_client.h"
#include "client/terminal/table.h"
#include "client/terminal/text.h"
#include "common/instance/calls.h"

namespace cairn::client {
namespace {

struct NamedState {
  const char* name;
  v1::InstanceState state;
};
constexpr std::array<NamedState, 5> kStates = {{{"starting", v1::INSTANCE_STATE_STARTING},
                                                {"passing", v1::INSTANCE_STATE_PASSING},
                                                {"warning", v1::INSTANCE_STATE_WARNING},
                                                {"critical", v1::INSTANCE_STATE_CRITICAL},
                                                {"draining", v1::INSTANCE_STATE_DRAINING}}};

absl::Status Bad(std::string_view what, std::string_view text, std::string_view form) {
  return absl::InvalidArgumentError(
      absl::StrCat(std::string(what), " '", std::string(text), "': write ", std::string(form)));
}

bool ParseDigits(std::string_view text, uint32_t* number) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *number);
  return error == std::errc() && end == text.data() + text.size() && !text.empty();
}

std::string PrintableOrDash(const std::string& text) { return text.empty() ? "-" : Printable(text); }

std::string PortText(const v1::Port& port) {
  return absl::StrCat(port.name().empty() ? "" : absl::StrCat(port.name(), "="), port.number(),
                      port.protocol().empty() ? "" : absl::StrCat("/", port.protocol()));
}

using meaning::WeightOf;

// Metadata in the order of keys, whatever the order in memory.
std::map<std::string, std::string> MetadataOf(const v1::Instance& instance) {
  return {instance.metadata().begin(), instance.metadata().end()};
}

// Why it is in this state, as far as the registry says.
std::string StateText(const v1::Instance& instance) {
  std::string text = StateName(instance.state());
  if (instance.expired()) text += ", TTL ran out";
  bool is_maintained = false;
  for (const v1::InstanceDecision& decision : instance.decisions()) {
    is_maintained = is_maintained || decision.kind() == v1::InstanceDecision::KIND_MAINTENANCE ||
                    decision.kind() == v1::InstanceDecision::KIND_HOST_MAINTENANCE;
  }
  if (instance.set_state() != v1::INSTANCE_STATE_UNSPECIFIED &&
      (instance.draining() || instance.set_state() == instance.state()))
    text += is_maintained ? ", in maintenance" : ", set by hand";
  if (instance.held()) text += ", held: it has failed";
  return text;
}

}  // namespace

std::string StateName(v1::InstanceState state) {
  for (const NamedState& each : kStates) {
    if (each.state == state) return each.name;
  }
  return "";
}

std::vector<std::string> SettableStates() {
  std::vector<std::string> names;
  for (const NamedState& each : kStates) {
    if (each.state != v1::INSTANCE_STATE_DRAINING) names.emplace_back(each.name);
  }
  return names;
}

v1::InstanceState ParseState(std::string_view name) {
  for (const NamedState& each : kStates) {
    if (each.name == name && each.state != v1::INSTANCE_STATE_DRAINING) return each.state;
  }
  return v1::INSTANCE_STATE_UNSPECIFIED;
}

absl::StatusOr<v1::Port> ParsePort(std::string_view text) {
  v1::Port port;
  std::string_view rest = text;
  if (const size_t equals = rest.find('='); equals != std::string_view::npos) {
    port.set_name(std::string(rest.substr(0, equals)));
    rest.remove_prefix(equals + 1);
  }
  if (const size_t slash = rest.find('/'); slash != std::string_view::npos) {
    port.set_protocol(std::string(rest.substr(slash + 1)));
    rest = rest.substr(0, slash);
  }
  uint32_t number = 0;
  if (!ParseDigits(rest, &number) || number == 0 || number > 65535) {
    return Bad("port", text, "[NAME=]NUMBER[/PROTOCOL], as in 8080 or metrics=9100/http");
  }
  port.set_number(number);
  return port;
}

namespace {

constexpr std::string_view kTtlCheck = "ttl/";

absl::StatusOr<v1::Check> ParseTtlCheck(std::string_view text) {
  const std::string_view rest = text.substr(kTtlCheck.size());
  const size_t equals = rest.find('=');
  if (equals == 0 || equals == std::string_view::npos)
    return Bad("check", text, "ttl/NAME=TIME, as in ttl/disk=30s");
  const absl::StatusOr<uint32_t> ttl = ParseSeconds(rest.substr(equals + 1));
  if (!ttl.ok()) return ttl.status();
  v1::Check check;
  check.set_id(std::string(rest.substr(0, equals)));
  check.mutable_ttl()->set_ttl_s(*ttl);
  return check;
}

}  // namespace

absl::StatusOr<v1::Check> ParseCheck(std::string_view text) {
  constexpr std::string_view kForm =
      "KIND[:PORT][/PATH] with tcp, http, https or grpc, as in http:8080/health, or ttl/NAME=TIME";
  if (text.starts_with(kTtlCheck)) return ParseTtlCheck(text);
  v1::Check check;
  std::string_view rest = text;
  const size_t slash = rest.find('/');
  const std::string path(slash == std::string_view::npos ? std::string_view() : rest.substr(slash));
  rest = rest.substr(0, slash);
  if (const size_t colon = rest.find(':'); colon != std::string_view::npos) {
    uint32_t port = 0;
    if (!ParseDigits(rest.substr(colon + 1), &port) || port == 0 || port > 65535)
      return Bad("check", text, kForm);
    check.set_port(port);
    rest = rest.substr(0, colon);
  }
  if (rest == "http" || rest == "https") {
    check.mutable_http()->set_path(path);
    check.mutable_http()->set_tls(rest == "https");
  } else if (rest == "grpc") {
    check.mutable_grpc()->set_service(path.empty() ? path : path.substr(1));
  } else if (rest == "tcp" && path.empty()) {
    check.mutable_tcp();
  } else {
    return Bad("check", text, kForm);
  }
  check.set_id(check.port() == 0 ? std::string(rest) : absl::StrCat(std::string(rest), ":", check.port()));
  return check;
}

absl::Status ParseAddress(std::string_view text, v1::Instance* instance) {
  constexpr std::string_view kForm = "HOST, HOST:PORT, IPV6 or [IPV6]:PORT";
  std::string_view host = text;
  std::string_view port;
  if (!text.empty() && text.front() == '[') {
    const size_t bracket = text.find(']');
    if (bracket == std::string_view::npos) return Bad("address", text, kForm);
    host = text.substr(1, bracket - 1);
    if (bracket + 1 < text.size()) {
      if (text[bracket + 1] != ':') return Bad("address", text, kForm);
      port = text.substr(bracket + 2);
      if (port.empty()) return Bad("address", text, kForm);
    }
  } else if (const size_t colon = text.find(':');
             colon != std::string_view::npos && text.find(':', colon + 1) == std::string_view::npos) {
    host = text.substr(0, colon);
    port = text.substr(colon + 1);
    if (port.empty()) return Bad("address", text, kForm);
  }
  if (host.empty()) return Bad("address", text, kForm);
  instance->set_address(std::string(host));
  if (port.empty()) return absl::OkStatus();
  const absl::StatusOr<v1::Port> parsed = ParsePort(port);
  if (!parsed.ok() || !parsed->name().empty() || !parsed->protocol().empty())
    return Bad("address", text, kForm);
  *instance->add_ports() = *parsed;
  return absl::OkStatus();
}

std::string DefaultId(const v1::Instance& instance) {
  std::string id = instance.address();
  if (!instance.ports().empty()) {
    const bool is_v6 = id.find(':') != std::string::npos;  // a port behind ":" would look like a part of it
    absl::StrAppend(&id, is_v6 ? "/" : ":", instance.ports(0).number());
  }
  const bool may_begin_an_id = !id.empty() && std::isalnum(static_cast<unsigned char>(id.front())) != 0;
  return may_begin_an_id ? id : absl::StrCat(instance.service(), "@", id);
}

absl::StatusOr<std::pair<std::string, std::string>> ParsePair(std::string_view text) {
  const size_t equals = text.find('=');
  if (equals == std::string_view::npos || equals == 0) return Bad("metadata", text, "KEY=VALUE");
  return std::pair(std::string(text.substr(0, equals)), std::string(text.substr(equals + 1)));
}

absl::StatusOr<uint32_t> ParseSeconds(std::string_view text) {
  const absl::Duration time = PeriodOrZero(text);
  const int64_t seconds = absl::ToInt64Seconds(time);
  if (seconds <= 0 || absl::Seconds(seconds) != time || time > absl::Hours(30 * 24))
    return Bad("time", text, "whole seconds of up to 30 days, as in 30s, 72h or 7d");
  return static_cast<uint32_t>(seconds);
}

Json ToJson(const v1::RegistryHeader& header) {
  Json json = {{"cluster_id", FormatId(header.cluster_id())},
               {"member_id", FormatId(header.member_id())},
               {"revision", header.revision()}};
  if (header.age_ms() != 0) json["age_ms"] = header.age_ms();
  return json;
}

namespace {

void WriteUnlessEmpty(JsonPrinter& json, std::string_view name, const std::string& bytes) {
  if (!bytes.empty()) json.Field(name, bytes);
}

void WriteDecisionsAndChecks(JsonPrinter& json, const v1::Instance& instance) {
  if (!instance.decisions().empty()) json->Name("decisions").BeginList();
  for (const v1::InstanceDecision& decision : instance.decisions()) {
    const std::string kind = v1::InstanceDecision::Kind_Name(decision.kind());
    json->BeginObject().Name("kind").String(absl::AsciiStrToLower(absl::StripPrefix(kind, "KIND_")));
    json.Field("summary", decision.summary());
    WriteUnlessEmpty(json, "author", decision.author());
    WriteUnlessEmpty(json, "reason", decision.reason());
    json->EndObject();
  }
  if (!instance.decisions().empty()) json->EndList();
  if (instance.check_status().empty()) return;
  json->Name("checks").BeginList();
  for (const v1::CheckStatus& check : instance.check_status()) {
    json->BeginObject().Name("id").String(check.id()).Name("state").String(StateName(check.state()));
    WriteUnlessEmpty(json, "note", check.note());
    json->EndObject();
  }
  json->EndList();
}

}  // namespace

void WriteJson(JsonPrinter& json, const v1::Instance& instance) {
  json->BeginObject().Name("namespace").String(instance.namespace_());
  json->Name("service").String(instance.service()).Name("id").String(instance.id());
  json.Field("address", instance.address());
  json->Name("ports").BeginList();
  for (const v1::Port& port : instance.ports()) {
    json->BeginObject().Name("number").Number(port.number());
    WriteUnlessEmpty(json, "name", port.name());
    WriteUnlessEmpty(json, "protocol", port.protocol());
    json->EndObject();
  }
  json->EndList();
  WriteUnlessEmpty(json, "zone", instance.zone());
  json->Name("weight").Number(WeightOf(instance)).Name("priority").Number(instance.priority());
  WriteUnlessEmpty(json, "version", instance.version());
  json->Name("tags").BeginList();
  for (const std::string& tag : instance.tags()) json.Bytes(tag);
  json->EndList().Name("metadata").BeginObject();
  for (const auto& [key, value] : MetadataOf(instance)) json.Field(key, value);
  json->EndObject().Name("ttl_s").Number(instance.ttl_s());
  if (instance.remove_after_s() != 0) json->Name("remove_after_s").Number(instance.remove_after_s());
  json.Field("state", StateName(instance.state()));
  if (instance.set_state() != v1::INSTANCE_STATE_UNSPECIFIED)
    json.Field("set_state", StateName(instance.set_state()));
  if (instance.draining()) json->Name("draining").Bool(true);
  if (instance.expired()) json->Name("expired").Bool(true);
  WriteUnlessEmpty(json, "note", instance.note());
  if (instance.held()) json->Name("held").Bool(true);
  WriteDecisionsAndChecks(json, instance);
  json->Name("generation").Number(instance.generation());
  json->Name("create_revision").Number(instance.create_revision());
  json->Name("mod_revision").Number(instance.mod_revision()).EndObject();
}

void WriteJson(JsonPrinter& json, const v1::InstanceChange& change) {
  json->BeginObject().Name("type").String(change.removed() ? "removed" : "set").Name("instance");
  WriteJson(json, change.instance());
  json->EndObject();
}

Json ToJson(const v1::Instance& instance) {
  std::stringstream text;
  JsonPrinter(text).Element(instance);
  return Json::parse(text);
}

Json ToJson(const v1::ServiceSummary& summary) {
  return {{"namespace", summary.namespace_()},
          {"service", summary.service()},
          {"instances", summary.instances()},
          {"healthy", summary.healthy()},
          {"degraded", summary.degraded()},
          {"tags", std::vector<std::string>(summary.tags().begin(), summary.tags().end())},
          {"mod_revision", summary.mod_revision()}};
}

Json ToJson(const v1::Subscriber& subscriber) {
  return {{"member", FormatId(subscriber.member_id())},
          {"namespace", subscriber.namespace_()},
          {"service", subscriber.service()},
          {"client_name", BytesToJson(subscriber.client_name())},
          {"peer_address", BytesToJson(subscriber.peer_address())},
          {"revision", subscriber.revision()},
          {"watching_ms", subscriber.watching_ms()}};
}

void PrintInstances(std::ostream& out, const std::vector<v1::Instance>& instances) {
  Table table({"ID", "TARGET", "STATE", "ZONE", ">WEIGHT", "VERSION", "TAGS"});
  for (const v1::Instance& instance : instances) {
    table.Add({Printable(instance.id()), Printable(*TargetOf(instance)), StateText(instance),
               PrintableOrDash(instance.zone()), absl::StrCat(WeightOf(instance)),
               PrintableOrDash(instance.version()), PrintableOrDash(absl::StrJoin(instance.tags(), " "))});
  }
  table.Print(out);
}

void PrintInstancesOfServices(std::ostream& out, const std::vector<v1::Instance>& instances) {
  Table table({"NAMESPACE", "SERVICE", "ID", "TARGET", "STATE", "VERSION"});
  for (const v1::Instance& instance : instances) {
    table.Add({Printable(instance.namespace_()), Printable(instance.service()), Printable(instance.id()),
               Printable(*TargetOf(instance)), StateText(instance), PrintableOrDash(instance.version())});
  }
  table.Print(out);
}

void PrintInstance(std::ostream& out, const v1::Instance& instance) {
  const auto line = [&](std::string_view name, const std::string& value) {
    if (!value.empty())
      out << name << std::string(name.size() < 14 ? 14 - name.size() : 1, ' ') << value << '\n';
  };
  line("instance",
       Printable(absl::StrCat(instance.namespace_(), "/", instance.service(), " ", instance.id())));
  line("state", StateText(instance));
  bool repeats_note = false;
  for (const v1::InstanceDecision& decision : instance.decisions()) {
    line("decision", Printable(absl::StrCat(decision.summary(), decision.author().empty() ? "" : ", by ",
                                            decision.author(), decision.reason().empty() ? "" : ": ",
                                            decision.reason())));
    repeats_note =
        repeats_note || (!decision.reason().empty() && instance.note().ends_with(decision.reason()));
  }
  if (!repeats_note) line("note", Printable(instance.note()));
  line("address", Printable(instance.address()));
  std::vector<std::string> ports;
  for (const v1::Port& port : instance.ports()) ports.push_back(PortText(port));
  line("ports", Printable(absl::StrJoin(ports, " ")));
  line("zone", Printable(instance.zone()));
  line("weight", absl::StrCat(WeightOf(instance), ", priority ", instance.priority()));
  line("version", Printable(instance.version()));
  line("tags", Printable(absl::StrJoin(instance.tags(), " ")));
  std::vector<std::string> metadata;
  for (const auto& [key, value] : MetadataOf(instance)) metadata.push_back(absl::StrCat(key, "=", value));
  line("metadata", Printable(absl::StrJoin(metadata, " ")));
  line("ttl", instance.ttl_s() == 0 ? "none: permanent" : absl::StrCat(instance.ttl_s(), " s"));
  for (const v1::CheckStatus& check : instance.check_status()) {
    line("check", Printable(absl::StrCat(check.id(), ": ", StateName(check.state()),
                                         check.note().empty() ? "" : ", ", check.note())));
  }
  line("generation",
       absl::StrCat(instance.generation(), ", last changed at revision ", instance.mod_revision()));
}

}  // namespace cairn::client
