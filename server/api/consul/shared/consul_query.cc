#include "server/api/consul/shared/consul_query.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/names/consul_host.h"
#include "common/names/limits.h"
#include "common/utf8.h"
#include "proto/errors.h"

namespace cairn::server {
namespace {

constexpr absl::Duration kDefaultWait = absl::Minutes(5);
constexpr absl::Duration kMaxWait = absl::Minutes(10);
constexpr int64_t kJitterPart = 16;  // of the wait, so that clients do not all come back at once

}  // namespace

bool HasQuery(const HttpRequest& request, std::string_view name) { return request.Query(name) != nullptr; }

bool HasDoubledSlashes(const HttpRequest& request) { return request.path.find("//") != std::string::npos; }

std::string MergedKeyOf(const HttpRequest& request) { return MergeSlashes("/" + request.below).substr(1); }

std::optional<ConsulJson> ParseConsulObject(const std::string& body) {
  ConsulJson json = ParseConsulJson(body);
  if (!json.is_object()) return std::nullopt;
  return json;
}

HttpResponse ConsulNoObject() {
  return HttpResponse::Text(400,
                            "Request decode failed: a JSON object is wanted, " + ConsulJsonLimits() + "\n");
}

std::string ConsulTextOf(const ConsulJson& object, std::string_view name) {
  const ConsulJson* field = FindField(object, name);
  return field != nullptr && field->is_string() ? field->get<std::string>() : std::string();
}

std::string NoteOf(std::string_view output) { return RepairedLine(output, registry_limits::kNoteBytes); }

bool HasConsulTags(const cairn::v1::Instance& instance, const HttpRequest& request) {
  for (const auto& [name, value] : request.query) {
    if (name != "tag" || value.empty()) continue;
    const auto is_wanted = [&wanted = value](const std::string& tag) {
      return absl::EqualsIgnoreCase(tag, wanted);
    };
    if (std::ranges::none_of(instance.tags(), is_wanted)) return false;
  }
  return true;
}

std::optional<HttpResponse> ParseConsulQuery(const HttpRequest& request, const std::string& datacenter,
                                             Random& random, ConsulQuery* query) {
  if (auto refused = RefuseDatacenter(request, datacenter)) return refused;
  query->stale = HasQuery(request, "stale");
  query->consistent = HasQuery(request, "consistent");
  if (query->stale && query->consistent) {
    return HttpResponse::Text(400, "Cannot specify ?stale with ?consistent, conflicting semantics.\n");
  }
  if (const std::string* text = request.Query("index"); text != nullptr && !text->empty()) {
    if (!absl::SimpleAtoi(*text, &query->index) || query->index < 0) {
      return HttpResponse::Text(400, "Invalid index\n");
    }
  }
  if (const std::string* text = request.Query("filter")) query->filter = *text;
  return ParseConsulWait(request, random, &query->wait);
}

std::optional<HttpResponse> ParseConsulWait(const HttpRequest& request, Random& random,
                                            absl::Duration* wait) {
  *wait = kDefaultWait;
  if (const std::string* text = request.Query("wait"); text != nullptr && !text->empty()) {
    const absl::StatusOr<absl::Duration> given = ParseConsulDuration(*text);
    if (!given.ok()) return HttpResponse::Text(400, "Invalid wait time\n");
    if (*given > absl::ZeroDuration()) *wait = std::min(*given, kMaxWait);
  }
  const int64_t jitter_ms = absl::ToInt64Milliseconds(*wait) / kJitterPart;
  *wait += absl::Milliseconds(static_cast<int64_t>(random.Next() % (jitter_ms + 1)));
  return std::nullopt;
}

void AddConsulHeaders(storage::Revision index, bool known_leader, int64_t age_ms, HttpResponse* response) {
  response->headers.emplace_back("X-Consul-Index", std::to_string(std::max<int64_t>(index.value(), 1)));
  response->headers.emplace_back("X-Consul-KnownLeader", known_leader ? "true" : "false");
  response->headers.emplace_back("X-Consul-LastContact", std::to_string(age_ms));
}

std::string ConsulText(const ConsulJson& json) {
  return json.dump(-1, ' ', false, ConsulJson::error_handler_t::replace);
}

HttpResponse ConsulAnswer(const ConsulJson& json) { return ConsulAnswerOfText(ConsulText(json)); }

HttpResponse ConsulAnswerOfText(std::string json) {
  HttpResponse response = HttpResponse::Text(200, std::move(json));
  response.content_type = "application/json";
  return response;
}

HttpResponse AnswerToAgent(std::string message, int status) {
  HttpResponse response = HttpResponse::Text(status, std::move(message));
  response.content_type = consul_host::kMessageType;
  return response;
}

HttpResponse ConsulDone() {
  HttpResponse response;
  response.content_type = "";
  return response;
}

HttpResponse ConsulError(const absl::Status& status) {
  if (absl::StartsWith(status.message(), ToAbsl(InfoOf(ClientError::kLateWrite).text)))
    return HttpResponse::Text(consul_host::kLateStatus, absl::StrCat(status.message(), "\n"));
  // Clients repeat a request after a 500, which is of no use before the upgrade is finished.
  const bool needs_upgrade =
      absl::StrContains(status.message(), ToAbsl(InfoOf(ClientError::kLevelTooLow).text));
  switch (needs_upgrade ? absl::StatusCode::kInvalidArgument : status.code()) {
    case absl::StatusCode::kInvalidArgument:
      return HttpResponse::Text(400, absl::StrCat(status.message(), "\n"));
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kPermissionDenied:
      return HttpResponse::Text(403, "Permission denied");
    case absl::StatusCode::kNotFound:
      return HttpResponse::Text(404, absl::StrCat(status.message(), "\n"));
    case absl::StatusCode::kResourceExhausted:
      return HttpResponse::Text(429, absl::StrCat(status.message(), "\n"));
    case absl::StatusCode::kUnavailable:
      return HttpResponse::Text(500, absl::StrCat("No cluster leader: ", status.message(), "\n"));
    default:
      return HttpResponse::Text(500, absl::StrCat(status.message(), "\n"));
  }
}

absl::AnyInvocable<void(absl::Status)> ReplyToConsul(HttpReply reply) {
  return [reply = std::move(reply)](absl::Status status) mutable {
    reply(status.ok() ? ConsulDone() : ConsulError(status));
  };
}

absl::Status UnknownConsulCheck(const std::string& check) {
  return absl::NotFoundError("Unknown check ID \"" + check +
                             "\". Ensure that the check ID is passed, not the check name.");
}

absl::Status UnknownConsulService(const std::string& id) {
  return absl::NotFoundError("Unknown service ID \"" + id +
                             "\". Ensure that the service ID is passed, not the service name.");
}

absl::Status ConsulStatusOf(ClientError error) {
  const ErrorInfo& info = InfoOf(error);
  return absl::Status(static_cast<absl::StatusCode>(info.code), std::string(info.text));
}

std::optional<HttpResponse> RefuseTenants(const HttpRequest& request) {
  for (const auto& [name, value] : request.query) {
    if (value.empty()) continue;
    if (name == "peer") return HttpResponse::Text(400, "?peer is not served: leave it out\n");
    if (name == "ns" && value != "default")
      return HttpResponse::Text(400, "there is no namespace but default here\n");
    if (name == "partition" && value != "default")
      return HttpResponse::Text(400, "?partition is not served except for default: leave it out\n");
  }
  return std::nullopt;
}

std::optional<HttpResponse> RefuseDatacenter(const HttpRequest& request, const std::string& datacenter) {
  if (auto refused = RefuseTenants(request)) return refused;
  const std::string* dc = request.Query("dc");
  if (dc == nullptr || dc->empty() || absl::EqualsIgnoreCase(*dc, datacenter)) return std::nullopt;
  return HttpResponse::Text(500, "No path to datacenter\n");
}

}  // namespace cairn::server
