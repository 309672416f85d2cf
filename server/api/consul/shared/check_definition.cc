#include "server/api/consul/shared/check_definition.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "boost/asio/ip/address.hpp"
#include "common/names/check_url.h"
#include "common/names/limits.h"
#include "server/api/consul/shared/known_fields.h"

namespace cairn::server {
namespace {

using cairn::v1::Check;

constexpr absl::Duration kConsulCheckTimeout = absl::Seconds(10), kConsulScriptTimeout = absl::Seconds(30);
// As Consul's shortest: a service that restarts must not be removed.
constexpr int64_t kShortestRemoveAfterS = 60;

template <typename... Parts>
absl::Status WrongCheck(const Parts&... parts) {
  return absl::InvalidArgumentError(absl::StrCat(parts...));
}

// A duration is a text such as "10s", or a number of nanoseconds. `out` stays empty if the field is missing.
absl::Status ReadDuration(const ConsulJson& check, const char* name, std::optional<absl::Duration>* out) {
  const ConsulJson* field = FindField(check, name);
  if (field == nullptr || IsEmptyText(*field)) return absl::OkStatus();
  if (field->is_number() && field->get<double>() >= 0) {
    if (!IsZeroValue(*field)) *out = absl::Nanoseconds(field->get<double>());
    return absl::OkStatus();
  }
  if (!field->is_string())
    return WrongCheck(name, " is no duration: write it like \"10s\", or in nanoseconds");
  const absl::StatusOr<absl::Duration> duration = ParseConsulDuration(field->get<std::string>());
  if (!duration.ok()) return WrongCheck(name, " ", duration.status().message());
  *out = *duration;
  return absl::OkStatus();
}

int64_t WholeSeconds(absl::Duration time) { return absl::ToInt64Seconds(absl::Ceil(time, absl::Seconds(1))); }

uint32_t BoundedMilliseconds(absl::Duration time) {
  return static_cast<uint32_t>(
      std::clamp<int64_t>(absl::ToInt64Milliseconds(time), 1, registry_limits::kMaxCheckIntervalMs));
}

absl::Status ReadRemoval(const ConsulJson& json, Check* check) {
  std::optional<absl::Duration> after;
  absl::Status status = ReadDuration(json, "DeregisterCriticalServiceAfter", &after);
  if (!after.has_value() || *after == absl::ZeroDuration()) return status;
  check->set_remove_after_s(static_cast<uint32_t>(
      std::clamp<int64_t>(WholeSeconds(*after), kShortestRemoveAfterS, registry_limits::kMaxRemoveAfterS)));
  return absl::OkStatus();
}

// `out` stays as it is if the field is missing.
absl::Status ReadRuns(const ConsulJson& check, const char* name, uint32_t* out) {
  const ConsulJson* field = FindField(check, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_number_integer() || field->get<double>() < 0 ||
      field->get<double>() > registry_limits::kMaxCheckRuns) {
    return WrongCheck(name, " is not a whole number from 0 to ", registry_limits::kMaxCheckRuns);
  }
  *out = field->get<uint32_t>();
  return absl::OkStatus();
}

bool IsTrue(const ConsulJson& check, const char* name) {
  const ConsulJson* field = FindField(check, name);
  return field != nullptr && field->is_boolean() && field->get<bool>();
}

// Nomad's agents register checks for 0.0.0.0, the address that they listen on.
bool MeansThisMachine(const std::string& host) {
  if (host.empty() || absl::EqualsIgnoreCase(host, "localhost")) return true;
  boost::system::error_code is_name;
  const auto address = boost::asio::ip::make_address(host, is_name);
  return !is_name && (address.is_loopback() || address.is_unspecified());
}

absl::Status TakeTarget(const char* kind, const absl::StatusOr<CheckUrl>& url, Check* check) {
  if (!url.ok()) return WrongCheck(kind, " ", url.status().message());
  check->set_address(url->host);
  check->set_port(url->port);
  return absl::OkStatus();
}

void AddCheckHeader(const std::string& name, const std::string& value, cairn::v1::HttpCheck* http) {
  cairn::v1::HttpHeader* header = http->add_headers();
  header->set_name(name);
  header->set_value(value);
}

absl::Status ReadCheckHeaders(const ConsulJson& json, cairn::v1::HttpCheck* http) {
  const ConsulJson* headers = FindField(json, "Header");
  if (headers == nullptr || IsZeroValue(*headers)) return absl::OkStatus();
  constexpr char kWrong[] =
      R"(Header is not an object of lists of texts: write it like {"Accept": ["text/plain"]})";
  if (!headers->is_object()) return WrongCheck(kWrong);
  for (const auto& header : headers->items()) {
    if (header.value().is_object()) return WrongCheck(kWrong);
    // A single text iterates as a list of one.
    for (const ConsulJson& value : header.value()) {
      if (!value.is_string()) return WrongCheck(kWrong);
      AddCheckHeader(header.key(), value.get<std::string>(), http);
    }
  }
  return absl::OkStatus();
}

absl::Status ReadHttp(const ConsulJson& json, const std::string& text, Check* check) {
  const absl::StatusOr<CheckUrl> url = ParseCheckUrl(text);
  const absl::StatusOr<std::string> method = TextField(json, "Method");
  const absl::StatusOr<std::string> body = TextField(json, "Body");
  cairn::v1::HttpCheck* http = check->mutable_http();
  absl::Status status = TakeTarget("HTTP", url, check);
  status.Update(method.status());
  status.Update(body.status());
  status.Update(ReadCheckHeaders(json, http));
  if (!status.ok()) return status;
  http->set_path(url->path);
  http->set_tls(url->tls);
  http->set_disable_redirects(IsTrue(json, "DisableRedirects"));
  http->set_tls_skip_verify(IsTrue(json, "TLSSkipVerify") && (url->tls || !http->disable_redirects()));
  if (*method != "GET") http->set_method(*method);
  http->set_body(*body);
  const bool has_login = std::any_of(http->headers().begin(), http->headers().end(), [](const auto& header) {
    return absl::EqualsIgnoreCase(header.name(), "Authorization");
  });
  if (!url->credentials.empty() && !has_login)
    AddCheckHeader("Authorization", "Basic " + absl::Base64Escape(url->credentials), http);
  return absl::OkStatus();
}

absl::Status ReadTcp(const ConsulJson& json, const std::string& target, Check* check) {
  const bool tls = IsTrue(json, "TCPUseTLS");
  check->mutable_tcp()->set_tls(tls);
  check->mutable_tcp()->set_tls_skip_verify(tls && IsTrue(json, "TLSSkipVerify"));
  return TakeTarget("TCP", ParseCheckAuthority(target, 0), check);
}

absl::Status ReadGrpc(const ConsulJson& json, const std::string& target, Check* check) {
  const size_t slash = target.find('/');
  check->mutable_grpc()->set_service(slash == std::string::npos ? std::string() : target.substr(slash + 1));
  const bool tls = IsTrue(json, "GRPCUseTLS");
  check->mutable_grpc()->set_tls(tls);
  check->mutable_grpc()->set_tls_skip_verify(tls && IsTrue(json, "TLSSkipVerify"));
  return TakeTarget("GRPC", ParseCheckAuthority(std::string_view(target).substr(0, slash), 0), check);
}

absl::Status ReadServerName(const ConsulJson& json, Check* check) {
  if (!check->has_http() && !check->tcp().tls() && !check->grpc().tls()) return absl::OkStatus();
  const absl::StatusOr<std::string> name = TextField(json, "TLSServerName");
  if (name.ok()) check->set_tls_server_name(*name);
  return name.status();
}

absl::Status ReadTtl(const ConsulJson& json, absl::Duration ttl, Check* check) {
  if (ttl <= absl::ZeroDuration() || ttl > absl::Seconds(registry_limits::kMaxCheckTtlS)) {
    return WrongCheck("TTL ", TextField(json, "TTL").value_or(absl::FormatDuration(ttl)),
                      ": more than 0s and at most 720h is wanted");
  }
  check->mutable_ttl()->set_ttl_s(static_cast<uint32_t>(WholeSeconds(ttl)));
  return absl::OkStatus();
}

// Of a check that a member or an agent runs.
absl::Status ReadRhythm(const ConsulJson& json, Check* check,
                        absl::Duration usual_timeout = kConsulCheckTimeout) {
  std::optional<absl::Duration> interval;
  std::optional<absl::Duration> timeout;
  uint32_t passing = 0;
  uint32_t warning = 0;
  uint32_t failing = 0;
  absl::Status status = ReadDuration(json, "Interval", &interval);
  status.Update(ReadDuration(json, "Timeout", &timeout));
  if (!status.ok()) return status;
  if (!interval.has_value()) return WrongCheck("the check has no Interval: write it like \"10s\"");
  status.Update(ReadRuns(json, "SuccessBeforePassing", &passing));
  status.Update(ReadRuns(json, "FailuresBeforeWarning", &warning));
  status.Update(ReadRuns(json, "FailuresBeforeCritical", &failing));
  check->set_interval_ms(std::max(BoundedMilliseconds(*interval), registry_limits::kMinCheckIntervalMs));
  absl::Duration wait = timeout.value_or(absl::ZeroDuration());
  if (wait == absl::ZeroDuration()) wait = usual_timeout;
  check->set_timeout_ms(std::clamp(BoundedMilliseconds(wait), registry_limits::kMinCheckTimeoutMs,
                                   registry_limits::kMaxCheckTimeoutMs));
  // With Consul's default of 0, the first run decides.
  check->set_passing_after(std::max(passing, 1U));
  check->set_failing_after(std::max(failing, 1U));
  if (warning < failing) check->set_warning_after(warning);
  return status;
}

// As in Consul, the first of HTTP, TCP and GRPC decides if a check has several.
absl::Status ReadKind(const ConsulJson& json, Check* check) {
  std::optional<absl::Duration> ttl;
  absl::Status status = ReadDuration(json, "TTL", &ttl);
  const absl::StatusOr<std::string> http = TextField(json, "HTTP");
  const absl::StatusOr<std::string> tcp = TextField(json, "TCP");
  const absl::StatusOr<std::string> grpc = TextField(json, "GRPC");
  for (const auto* text : {&http, &tcp, &grpc}) status.Update(text->status());
  if (!status.ok()) return status;
  if (http->empty() && tcp->empty() && grpc->empty()) {
    if (!ttl.has_value()) return WrongCheck("the check is none of TTL, HTTP, TCP and GRPC");
    return ReadTtl(json, *ttl, check);
  }
  if (ttl.has_value() && *ttl != absl::ZeroDuration())
    return WrongCheck("a check is one of TTL, HTTP, TCP and GRPC: make several of it");
  if (!http->empty()) {
    status = ReadHttp(json, *http, check);
  } else if (!tcp->empty()) {
    status = ReadTcp(json, *tcp, check);
  } else {
    status = ReadGrpc(json, *grpc, check);
  }
  status.Update(ReadServerName(json, check));
  status.Update(ReadRhythm(json, check));
  return status;
}

absl::Status RefuseKinds(const ConsulJson& check, bool allows_scripts) {
  const auto has = [&check](const char* name) {
    const ConsulJson* field = FindField(check, name);
    return field != nullptr && !IsZeroValue(*field);
  };
  for (const char* kind : {"UDP", "H2PING", "AliasService", "AliasNode", "DockerContainerID", "OSService"}) {
    if (!has(kind)) continue;
    return WrongCheck(kind,
                      " checks are not run by this version: give the check a TTL and report to it with "
                      "agent/check/pass");
  }
  for (const char* kind : {"Script", "Args", "ScriptArgs"}) {
    if (!has(kind) || allows_scripts) continue;
    return WrongCheck(kind,
                      " checks are never run by the server: define the check in a file of the agent's "
                      "config-dir, or report to a TTL check");
  }
  return has("Script") ? WrongCheck(R"(Script is not read: write it like "args": ["sh", "-c", "COMMAND"])")
                       : absl::OkStatus();
}

absl::Status ReadScript(const ConsulJson& json, std::vector<std::string>* command) {
  for (const char* name : {"Args", "ScriptArgs"}) {
    const ConsulJson* words = FindField(json, name);
    if (words == nullptr || IsZeroValue(*words)) continue;
    if (!words->is_array() || !std::all_of(words->begin(), words->end(), std::mem_fn(&ConsulJson::is_string)))
      return WrongCheck(name, " is not a list of texts");
    *command = words->get<std::vector<std::string>>();
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<Check> ReadCheckDefinition(const ConsulJson& definition, std::vector<std::string>* command) {
  Check check;
  absl::Status status = RefuseKinds(definition, /*allows_scripts=*/command != nullptr);
  if (status.ok() && command != nullptr) status = ReadScript(definition, command);
  const bool is_script = command != nullptr && !command->empty();
  if (status.ok())
    status = is_script ? ReadRhythm(definition, &check, kConsulScriptTimeout) : ReadKind(definition, &check);
  if (status.ok()) status = ReadRemoval(definition, &check);
  if (!status.ok()) return status;
  return check;
}

void AimAtService(const std::string& address, Check* check) {
  if (MeansThisMachine(check->address()) || absl::EqualsIgnoreCase(check->address(), address))
    check->clear_address();
}

std::string LoopbackHostOf(const ConsulJson& definition, const std::string& address) {
  const absl::StatusOr<CheckUrl> url = ParseCheckUrl(TextField(definition, "HTTP").value_or(""));
  return url.ok() && url->IsLoopback() && url->host != address ? url->host : "";
}

}  // namespace cairn::server
