#include "client/agent/host/ttl_reports.h"

#include <utility>

#include "absl/strings/match.h"
#include "nlohmann/json.hpp"

namespace cairn::agent {
namespace {

std::string StatusInUpdate(const std::string& body) {
  // Only the outer fields are kept.
  const auto is_outer = [](int depth, nlohmann::json::parse_event_t, nlohmann::json&) { return depth <= 1; };
  const nlohmann::json json = nlohmann::json::parse(body, is_outer, /*allow_exceptions=*/false);
  if (!json.is_object()) return "";
  for (const auto& field : json.items()) {
    if (absl::EqualsIgnoreCase(field.key(), "status") && field.value().is_string())
      return field.value().get<std::string>();
  }
  return "";
}

v1::InstanceState StateOfReport(std::string_view word) {
  if (word == "pass" || word == "passing") return v1::INSTANCE_STATE_PASSING;
  if (word == "warn" || word == "warning") return v1::INSTANCE_STATE_WARNING;
  return word == "fail" || word == "critical" ? v1::INSTANCE_STATE_CRITICAL : v1::INSTANCE_STATE_UNSPECIFIED;
}

}  // namespace

void TtlReports::Follow(const internal::HostList& list, bool is_from_disk, Time now) {
  std::map<std::string, Reported> former = std::exchange(by_stamp_, {});
  for (const internal::HostService& service : list.services()) {
    for (const internal::HostCheck& check : service.checks()) {
      if (!check.run().has_ttl() || by_stamp_.insert(former.extract(check.stamp())).inserted) continue;
      by_stamp_[check.stamp()] = {check.id(), check.login(), std::chrono::seconds(check.run().ttl().ttl_s()),
                                  is_from_disk ? v1::INSTANCE_STATE_UNSPECIFIED : check.run().begin_state(),
                                  now};
    }
  }
}

void TtlReports::Note(std::string_view path, const std::string& body, const std::string& login,
                      bool is_accepted, Time now) {
  path.remove_prefix(std::string_view("/v1/agent/check/").size());
  const size_t slash = path.find('/');
  if (slash == std::string_view::npos) return;
  const std::string_view verb = path.substr(0, slash), id = path.substr(slash + 1);
  const v1::InstanceState state = StateOfReport(verb == "update" ? StatusInUpdate(body) : std::string(verb));
  if (state == v1::INSTANCE_STATE_UNSPECIFIED) return;
  Reported* meant = nullptr;
  for (auto& [stamp, reported] : by_stamp_) {
    if (reported.id != id) continue;
    // Only the members know which of two checks with one id has got the report.
    if (meant != nullptr) return;
    meant = &reported;
  }
  if (meant == nullptr || (!is_accepted && meant->login != login)) return;
  meant->login = login;
  meant->state = state;
  meant->at = now;
}

void TtlReports::AddStates(internal::HostList& summary, Time now) const {
  for (internal::HostService& service : *summary.mutable_services()) {
    for (internal::HostCheck& check : *service.mutable_checks()) {
      const auto found = by_stamp_.find(check.stamp());
      if (found == by_stamp_.end()) continue;
      const Reported& reported = found->second;
      check.set_state(now - reported.at > reported.ttl ? v1::INSTANCE_STATE_CRITICAL : reported.state);
    }
  }
}

}  // namespace cairn::agent
