#include "client/agent/consul/local_request.h"

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "common/escapes.h"
#include "common/names/consul_host.h"

namespace cairn::agent {
namespace {

constexpr std::string_view kDeregistrationPath = "/v1/agent/service/deregister/";
constexpr size_t kMostTokenBytes = 24 << 10;  // as at the members

// The members' port also serves /v1/config, /v3 and more, which the default token must not open.
bool IsConsulPath(std::string_view target) {
  constexpr std::string_view kPrefix = "/v1/";
  constexpr std::array<std::string_view, 16> kParts = {
      "acl",      "agent", "catalog",  "connect", "coordinate", "event",    "events", "health",
      "internal", "kv",    "operator", "query",   "session",    "snapshot", "status", "txn"};
  if (!target.starts_with(kPrefix)) return false;
  target.remove_prefix(kPrefix.size());
  return std::ranges::count(kParts, target.substr(0, target.find_first_of("/?"))) > 0;
}

// Some of Consul's routes change things by GET, so no method of another site may pass.
bool IsFromForeignPage(const ProgramRequest& request) {
  const BrowserHeaders headers = BrowserHeadersOf(request);
  return headers.IsFromBrowser() && (!headers.HasLoopbackHost() || headers.IsCrossSite());
}

std::vector<std::string> PartsOfQuery(const std::string& target) {
  const size_t mark = target.find('?');
  return absl::StrSplit(mark == std::string::npos ? "" : target.substr(mark + 1), '&', absl::SkipEmpty());
}

// As at the members, a token in the query wins over the headers.
std::string LoginOfRequest(const ProgramRequest& request, const std::string& target) {
  if (std::string token = ParameterOf(target, "token="); !token.empty()) {
    // No valid token has such a character, and no header may have one.
    std::ranges::replace_if(token, absl::ascii_iscntrl, '?');
    return LoginByToken(token.substr(0, kMostTokenBytes));
  }
  for (const char* name : {"X-Consul-Token", "Authorization"}) {
    const std::string value(HeaderOf(request, name).value_or(""));
    if (!value.empty()) return absl::StrCat(name, ": ", value, "\r\n");
  }
  return "";
}

std::string PathOfTarget(const std::string& target) {
  std::string path = PercentDecode(std::string_view(target).substr(0, target.find('?')));
  // An ID keeps its slashes, as at the members.
  if (path.starts_with(kDeregistrationPath)) return path;
  path.erase(std::ranges::unique(path, [](char a, char b) { return a == '/' && b == '/'; }).begin(),
             path.end());
  return path;
}

ProgramCall::Kind KindOfCall(const ServerCall& call, std::string_view path) {
  using enum ProgramCall::Kind;
  const auto is_below = [path](std::initializer_list<std::string_view> prefixes) {
    return std::ranges::any_of(prefixes,
                               [path](std::string_view prefix) { return path.starts_with(prefix); });
  };
  const bool is_get = call.method == "GET", is_put = call.method == "PUT";
  // Older clients GET where Consul now wants PUT.
  if ((is_get || is_put) && is_below({kDeregistrationPath})) return kDeregistration;
  if ((is_get || is_put) && is_below({"/v1/agent/check/deregister/"})) return kChange;
  if (is_below({"/v1/agent/check/"})) return is_put && path == "/v1/agent/check/register" ? kChange : kReport;
  if (is_put && path == "/v1/agent/service/register") return kChange;
  if (is_put && path == "/v1/agent/reload") return kReload;
  if (!is_get) return is_below({"/v1/session/renew/"}) ? kRenewal : kWrite;
  if (!is_below(
          {"/v1/health/", "/v1/catalog/", "/v1/agent/service", "/v1/agent/checks", "/v1/agent/health/"}))
    return kRead;
  const auto is_consistent = [](const std::string& part) { return part.starts_with("consistent"); };
  return std::ranges::any_of(PartsOfQuery(call.target), is_consistent) ? kRead : kLookup;
}

// All others are dropped, such as X-Forwarded-For and cookies.
bool IsPassedOn(const std::string& header) {
  for (const char* name : {"accept", "accept-encoding", "cache-control", "content-type", "user-agent"}) {
    if (absl::EqualsIgnoreCase(header, name)) return true;
  }
  return absl::StartsWithIgnoreCase(header, "x-consul-") && !absl::EqualsIgnoreCase(header, "x-consul-token");
}

}  // namespace

HttpAnswer OwnConsulAnswer(unsigned status, const std::string& text) {
  return {.status = status,
          .reason = "",
          .location = "",
          .body = absl::StrCat("cairn agent: ", text, "\n"),
          .headers = {{"Content-Type", "text/plain; charset=utf-8"}, {"X-Content-Type-Options", "nosniff"}}};
}

std::variant<ProgramCall, HttpAnswer> JudgeConsulRequest(ProgramRequest request, const Logins& logins) {
  ProgramCall result{
      .call = {.method = std::string(request.method_string()), .target = std::string(request.target())}};
  ServerCall& call = result.call;
  if (IsFromForeignPage(request)) return OwnConsulAnswer(403, "a page of another site may not use this port");
  result.path = PathOfTarget(call.target);
  if (!IsConsulPath(call.target) || result.path.starts_with("/v1/agent/host/"))
    return OwnConsulAnswer(404, "this port serves only Consul's API, such as /v1/catalog/services");
  if (call.method != "GET" && call.method != "PUT" && call.method != "POST" && call.method != "DELETE")
    return OwnConsulAnswer(405, "Consul's API takes GET, PUT, POST and DELETE");
  result.kind = KindOfCall(call, result.path);
  result.login = LoginOfRequest(request, call.target);
  if (result.login.empty() && logins.default_token.empty() && logins.has_certificate)
    return OwnConsulAnswer(403,
                           "Permission denied: the request has no token, and the agent does not lend its "
                           "certificate. Send a token, or "
                           "set default-token-file under consul: in the agent's file");
  call.headers = HeadersForProgram(result.login, logins);
  for (const auto& field : request) {
    const std::string name(field.name_string());
    if (IsPassedOn(name)) absl::StrAppend(&call.headers, name, ": ", std::string(field.value()), "\r\n");
  }
  call.body = std::move(request.body());
  return result;
}

// A member of b733c23 takes the agent's certificate as the login of a request without a token. So beside a
// certificate, each call has a header with a token.
std::string HeadersForProgram(const std::string& login, const Logins& logins) {
  const bool has_default = !logins.default_token.empty();
  std::string headers = login;
  if (headers.empty() && (has_default || logins.has_certificate))
    headers = LoginByToken(has_default ? logins.default_token : "none");
  absl::StrAppend(&headers, consul_host::kForwardedHeader, ": ",
                  has_default ? consul_host::kAdmitted : consul_host::kStranger, "\r\n");
  return headers;
}

std::string LoginByToken(const std::string& token) { return absl::StrCat("X-Consul-Token: ", token, "\r\n"); }

std::string DeregisteredId(const ProgramCall& request) {
  return request.path.substr(kDeregistrationPath.size());
}

std::string ParameterOf(const std::string& target, std::string_view name_and_sign) {
  for (const std::string& part : PartsOfQuery(target)) {
    if (part.starts_with(name_and_sign)) return PercentDecode(part.substr(name_and_sign.size()), ' ');
  }
  return "";
}

std::string SubjectOfQuery(const std::string& target) {
  constexpr std::array<std::string_view, 6> kLeftOut = {"cached", "hash", "index", "stale", "token", "wait"};
  std::string subject = target.substr(0, target.find('?'));
  for (const std::string& part : PartsOfQuery(target)) {
    if (std::ranges::count(kLeftOut, std::string_view(part).substr(0, part.find('='))) == 0)
      absl::StrAppend(&subject, "?", part);
  }
  return subject;
}

std::optional<absl::Duration> WaitOfQuery(const std::string& target) {
  if (ParameterOf(target, "index=").empty() && ParameterOf(target, "hash=").empty()) return std::nullopt;
  absl::Duration wait;
  const bool is_given =
      absl::ParseDuration(ParameterOf(target, "wait="), &wait) && wait > absl::ZeroDuration();
  return is_given ? std::min(wait, absl::Minutes(10)) : absl::Minutes(5);
}

std::string WithWait(const std::string& target, absl::Duration wait) {
  std::vector<std::string> parts = PartsOfQuery(target);
  std::erase_if(parts, [](const std::string& part) { return part.starts_with("wait="); });
  // A wait of 0 would mean five minutes.
  parts.push_back(absl::StrCat("wait=", std::max<int64_t>(absl::ToInt64Milliseconds(wait), 1), "ms"));
  return absl::StrCat(target.substr(0, target.find('?')), "?", absl::StrJoin(parts, "&"));
}

}  // namespace cairn::agent
