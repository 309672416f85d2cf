#include "server/api/consul/shared/session_request.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/check.h"
#include "server/api/consul/shared/consul_query.h"
#include "server/api/consul/shared/known_fields.h"
#include "storage/tables/consul/consul_records.h"

namespace cairn::server {
namespace {

using internal::ConsulSession;

constexpr absl::Duration kMinTtl = absl::Seconds(10);
constexpr absl::Duration kMaxTtl = absl::Hours(24);
constexpr absl::Duration kDefaultLockDelay = absl::Seconds(15);
// Smaller numbers are seconds, as their authors mean, and not nanoseconds.
constexpr double kLeastNanoseconds = 1000;
constexpr double kMaxNanoseconds = 9e18;

absl::Status WrongSession(std::string_view what) {
  return absl::InvalidArgumentError(absl::StrCat("Request decode failed: ", std::string(what)));
}

absl::Status ReadSessionText(const ConsulJson& object, std::string_view name, std::string* text) {
  const ConsulJson* field = FindField(object, name);
  if (field == nullptr) return absl::OkStatus();
  if (!field->is_string()) return WrongSession(std::string(name) + " must be a string");
  *text = field->get<std::string>();
  return absl::OkStatus();
}

absl::Status ReadLockDelay(const ConsulJson& object, ConsulSession* session) {
  session->set_lock_delay_ns(absl::ToInt64Nanoseconds(kDefaultLockDelay));
  const ConsulJson* field = FindField(object, "LockDelay");
  if (field == nullptr) return absl::OkStatus();
  double nanoseconds = 0;
  if (field->is_string()) {
    const absl::StatusOr<absl::Duration> delay = ParseConsulDuration(field->get<std::string>());
    if (!delay.ok()) return WrongSession("LockDelay " + std::string(delay.status().message()));
    nanoseconds = absl::ToDoubleNanoseconds(*delay);
  } else if (field->is_number()) {
    nanoseconds = field->get<double>();
    if (nanoseconds < kLeastNanoseconds) nanoseconds *= 1e9;
  } else {
    nanoseconds = -1;
  }
  if (!(nanoseconds >= 0 && nanoseconds <= kMaxNanoseconds))
    return WrongSession("LockDelay is a duration like 15s");
  session->set_lock_delay_ns(static_cast<uint64_t>(std::llround(nanoseconds)));
  return absl::OkStatus();
}

absl::Status ReadSessionTtl(ConsulSession* session) {
  if (session->ttl().empty()) return absl::OkStatus();
  const absl::StatusOr<absl::Duration> ttl = ParseConsulDuration(session->ttl());
  if (!ttl.ok()) {
    return absl::InvalidArgumentError(
        absl::StrCat("Session TTL '", session->ttl(), "' invalid: ", ttl.status().message()));
  }
  if (*ttl == absl::ZeroDuration()) return absl::OkStatus();
  if (*ttl < kMinTtl || *ttl > kMaxTtl) {
    return absl::InvalidArgumentError(absl::StrCat("Invalid Session TTL '", absl::ToInt64Nanoseconds(*ttl),
                                                   "', must be between [10s=24h0m0s]"));
  }
  session->set_ttl_s(static_cast<uint32_t>(storage::ConsulSessionLeaseS(*ttl)));
  return absl::OkStatus();
}

// `Checks` is what NodeChecks was called before; it may name checks of services too, and so may NodeChecks
// here.
absl::Status ReadSessionChecks(const ConsulJson& object, ConsulSession* session) {
  bool given = false;
  for (const char* name : {"Checks", "NodeChecks"}) {
    const ConsulJson* checks = FindField(object, name);
    if (checks == nullptr) continue;
    given = true;
    if (!checks->is_array()) return WrongSession(std::string(name) + " must be a list of check ids");
    for (const ConsulJson& check : *checks) {
      if (!check.is_string()) return WrongSession(std::string(name) + " must be a list of check ids");
      session->add_node_checks(check.get<std::string>());
    }
  }
  if (!given) session->add_node_checks(std::string(kNodeHealthCheck));
  const ConsulJson* services = FindField(object, "ServiceChecks");
  if (services == nullptr) return absl::OkStatus();
  if (!services->is_array()) return WrongSession("ServiceChecks must be a list of objects with ID");
  for (const ConsulJson& check : *services) {
    internal::ConsulServiceCheck* read = session->add_service_checks();
    if (absl::Status status = ReadSessionText(check, "ID", read->mutable_id()); !status.ok()) return status;
    if (absl::Status status = ReadSessionText(check, "Namespace", read->mutable_namespace_()); !status.ok())
      return status;
    if (read->id().empty()) return WrongSession("ServiceChecks must be a list of objects with ID");
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<ConsulSession> ParseSession(const std::string& body) {
  ConsulJson json = ConsulJson::object();
  if (!body.empty()) json = ParseConsulJson(body);
  if (!json.is_object()) return WrongSession("a JSON object is wanted, " + ConsulJsonLimits());
  if (absl::Status status = CheckFieldNames(json, ConsulBody::kSession); !status.ok()) return status;
  ConsulSession session;
  std::string behavior;
  for (const auto& [name, text] :
       {std::pair("Name", session.mutable_name()), std::pair("Node", session.mutable_node()),
        std::pair("TTL", session.mutable_ttl()), std::pair("Behavior", &behavior)}) {
    if (absl::Status status = ReadSessionText(json, name, text); !status.ok()) return status;
  }
  if (behavior != "" && behavior != "release" && behavior != "delete") {
    return absl::InvalidArgumentError(absl::StrCat("Invalid Behavior setting '", behavior, "'"));
  }
  session.set_delete_keys(behavior == "delete");
  if (absl::Status status = ReadLockDelay(json, &session); !status.ok()) return status;
  if (absl::Status status = ReadSessionTtl(&session); !status.ok()) return status;
  if (absl::Status status = ReadSessionChecks(json, &session); !status.ok()) return status;
  return session;
}

ConsulJson SessionJson(std::string_view id, const storage::TableValue& stored) {
  ConsulSession session;
  CAIRN_CHECK(session.ParseFromString(*stored.bytes)) << "a stored session does not parse";
  ConsulJson node_checks = ConsulJson::array();
  for (const std::string& check : session.node_checks()) node_checks.push_back(check);
  ConsulJson service_checks = nullptr;
  for (const internal::ConsulServiceCheck& check : session.service_checks()) {
    service_checks.push_back({{"ID", check.id()}, {"Namespace", check.namespace_()}});
  }
  return {{"ID", std::string(id)},
          {"Name", session.name()},
          {"Node", session.node()},
          {"LockDelay", session.lock_delay_ns()},
          {"Behavior", session.delete_keys() ? "delete" : "release"},
          {"TTL", session.ttl()},
          {"NodeChecks", std::move(node_checks)},
          {"ServiceChecks", std::move(service_checks)},
          {"CreateIndex", stored.create_revision.value()},
          {"ModifyIndex", stored.mod_revision.value()}};
}

}  // namespace cairn::server
