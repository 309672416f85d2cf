#include "client/cli/doctor/prometheus.h"

#include <optional>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "common/http/ask_once.h"
#include "common/http/client_tls.h"
#include "common/http/request_text.h"
#include "nlohmann/json.hpp"

namespace cairn::client {
namespace {

constexpr size_t kMostPrometheusBytes = 64 << 20;
// The query is etcd_server_id{job=~".*cairn.*"}. A failed scrape ends that series at once.
constexpr const char* kScrapedMembersCall = "query?query=etcd_server_id%7Bjob%3D~%22.*cairn.*%22%7D";
// Appends `and on (job, instance) cairn_alarms`. Every member has that metric, and a vital alert needs it.
constexpr const char* kAndOwnMetrics = "%20and%20on%20(job%2Cinstance)%20cairn_alarms";

// Returns the array `field` of the answer's data.
absl::StatusOr<nlohmann::json> CallPrometheus(const server::CheckUrl& url, absl::Duration timeout,
                                              const std::string& call, const char* field) {
  server::CheckUrl route_of_call = url;
  route_of_call.path = absl::StrCat(absl::StripSuffix(url.path, "/"), "/api/v1/", call);
  const std::string request = RequestText(
      route_of_call,
      url.credentials.empty() ? "" : "Authorization: Basic " + absl::Base64Escape(url.credentials) + "\r\n");
  boost::asio::ssl::context tls = ClientTls(/*verifies=*/url.tls);
  const ClientConnection::Route route{.url = {url.host, url.port, url.tls}, .tls = &tls};
  const absl::StatusOr<HttpAnswer> answer = AskOnce(route, request, kMostPrometheusBytes, timeout);
  if (!answer.ok()) return answer.status();
  if (answer->status != 200)
    return absl::UnavailableError(absl::StrCat("it answers with HTTP ", answer->status));
  nlohmann::json json = nlohmann::json::parse(answer->body, nullptr, /*allow_exceptions=*/false);
  if (!json.contains("data") || !json["data"].contains(field) || !json["data"][field].is_array())
    return absl::UnavailableError("its answer is not that of Prometheus' API");
  return std::move(json["data"][field]);
}

std::string PrometheusText(const nlohmann::json& object, const char* field) {
  return object.contains(field) && object[field].is_string() ? object[field].get<std::string>() : "";
}

absl::Status AskForMembers(const server::CheckUrl& url, absl::Duration timeout, const std::string& call,
                           std::set<uint64_t>* members) {
  const auto series = CallPrometheus(url, timeout, call, "result");
  if (!series.ok()) return series.status();
  for (const nlohmann::json& one : *series) {
    uint64_t id = 0;
    if (one.contains("metric") && absl::SimpleHexAtoi(PrometheusText(one["metric"], "server_id"), &id))
      members->insert(id);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<PrometheusFacts> AskPrometheus(const server::CheckUrl& url, absl::Duration timeout) {
  PrometheusFacts facts;
  absl::Status status = AskForMembers(url, timeout, kScrapedMembersCall, &facts.scraped_members);
  if (status.ok()) {
    status = AskForMembers(url, timeout, absl::StrCat(kScrapedMembersCall, kAndOwnMetrics),
                           &facts.members_with_own_metrics);
  }
  if (!status.ok()) return status;
  // Some servers with this API only answer queries.
  const auto groups = CallPrometheus(url, timeout, "rules?type=alert&exclude_alerts=true", "groups");
  for (const nlohmann::json& group : groups.value_or(nlohmann::json::array())) {
    if (!group.contains("rules")) continue;
    for (const nlohmann::json& rule : group["rules"]) {
      if (PrometheusText(rule, "health") != "err") facts.alerts.insert(PrometheusText(rule, "name"));
    }
  }
  const auto managers = CallPrometheus(url, timeout, "alertmanagers", "activeAlertmanagers");
  facts.alertmanagers = managers.ok() ? absl::StatusOr<size_t>(managers->size()) : managers.status();
  return facts;
}

}  // namespace cairn::client
