#include "client/agent/local_api.h"

#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "client/terminal/text.h"
#include "common/escapes.h"
#include "common/utf8.h"
#include "google/protobuf/util/json_util.h"

namespace cairn::agent {
namespace {

using client::Json;

LocalAnswer Refuse(const absl::Status& status, const std::string& hint) {
  const unsigned code = absl::IsNotFound(status) ? 404 : absl::IsUnavailable(status) ? 503 : 400;
  const Json json = {{"code", absl::StatusCodeToString(status.code())},
                     {"message", std::string(status.message())},
                     {"hint", hint}};
  return {code, json.dump(-1, ' ', false, Json::error_handler_t::replace)};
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

}  // namespace

LocalAnswer LocalApi::Answer(const std::string& target) const {
  const std::pair<std::string, std::string> parts = absl::StrSplit(target, absl::MaxSplits('?', 1));
  if (parts.first == "/health") return Health();
  if (parts.first == "/v1/registry/discover") return Discover(parts.second);
  return Refuse(
      absl::NotFoundError(absl::StrCat(
          "there is no ", client::Json(parts.first).dump(-1, ' ', false, Json::error_handler_t::replace))),
      "the agent has /health and /v1/registry/discover; for all else ask a member");
}

LocalAnswer LocalApi::Health() const {
  const Json json = {
      {"services", services_.Report()}, {"watched", watched_.Report()}, {"files", files_.Report()}};
  return {200, json.dump(-1, ' ', false, Json::error_handler_t::replace)};
}

LocalAnswer LocalApi::Discover(std::string query) const {
  v1::DiscoverRequest request;
  for (const absl::string_view part : absl::StrSplit(query, '&', absl::SkipEmpty())) {
    const std::pair<std::string, std::string> pair = absl::StrSplit(part, absl::MaxSplits('=', 1));
    const std::string name = PercentDecode(pair.first, ' ');
    const std::string value = PercentDecode(pair.second, ' ');
    if (!IsUtf8(name) || !IsUtf8(value) || !SetParameter(name, value, &request)) {
      return Refuse(
          absl::InvalidArgumentError(absl::StrCat("?", client::Printable(name), "=", client::Printable(value),
                                                  ": no such parameter, or not a value of it")),
          "docs/openapi/registry.yaml describes what is wanted");
    }
  }
  if (request.service().empty()) {
    return Refuse(absl::InvalidArgumentError("which service?"), "add ?service=NAME");
  }
  const absl::StatusOr<v1::DiscoverResponse> response = watched_.Discover(request);
  if (!response.ok()) {
    return Refuse(response.status(),
                  absl::IsNotFound(response.status())
                      ? "name it under watch: in the agent's configuration file, and reload; or ask a member"
                      : "try again shortly, or allow older answers");
  }
  google::protobuf::util::JsonPrintOptions options;
  options.always_print_primitive_fields = true;  // as members answer
  std::string json;
  const auto printed = google::protobuf::util::MessageToJsonString(*response, &json, options);
  if (!printed.ok())
    return Refuse(absl::InternalError(std::string(printed.message())), "look at the agent's log");
  return {200, std::move(json)};
}

}  // namespace cairn::agent
