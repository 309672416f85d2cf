#include "server/api/eureka/writes.h"

#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "common/instance/conventions.h"
#include "common/message_text.h"
#include "common/names/names.h"
#include "common/utf8.h"
#include "server/api/eureka/answer.h"
#include "server/api/eureka/reads.h"
#include "server/api/eureka/registration.h"
#include "server/core/kernel/client_status.h"
#include "server/services/registry/catalog.h"
#include "server/services/registry/instance_edit.h"
#include "server/services/registry/registry.h"
#include "server/wire/http/http_error.h"

namespace cairn::server::eureka {
namespace {

using Step = InstanceStep::Kind;

// The instance that a path names.
struct Target {
  CatalogInstancePtr Find(const Registry& registry) const {
    return registry.FindInstance(kDefaultNamespace, service, id);
  }
  void CopyTo(v1::InstanceId* out) const {
    out->set_service(service);
    out->set_id(id);
  }

  std::string service;
  std::string id;
  std::string resource = {};  // "status", "metadata" or empty
};

Target TargetOf(const Registry& registry, const std::string& path) {
  auto [app, id] = SplitAppAndId(path);
  Target target{absl::AsciiStrToLower(app), std::move(id)};
  for (const std::string_view suffix : {"/status", "/metadata"}) {
    // The server has decoded "%2F", so the suffix may be a part of the id.
    if (!target.id.ends_with(suffix) || target.Find(registry) != nullptr) continue;
    target.id.resize(target.id.size() - suffix.size());
    target.resource = suffix.substr(1);
    break;
  }
  return target;
}

// Clients try another member after 503. They register again only after 404.
HttpResponse WriteFailure(const absl::Status& status) {
  if (absl::IsNotFound(status)) return EmptyResponse(404);
  const bool is_unavailable =
      absl::IsDeadlineExceeded(status) || absl::IsAborted(status) || absl::IsCancelled(status);
  return is_unavailable ? JsonError(503, status, "") : JsonError(status);
}

// Returns true if the client knows a later form of the instance than the registry.
bool IsOutdated(const CatalogInstance& stored, int64_t client_timestamp) {
  const int64_t timestamp = DirtyTimestamp(stored.shown);
  return timestamp != 0 && timestamp < client_timestamp;
}

// A program that starts out of service keeps registering so after a deploy tool has set it UP.
bool IsPutInService(const CatalogInstance& stored, const v1::Instance& registered) {
  const auto is_out = [](const v1::Instance& one) {
    return ParseStatus(StoredText(one, meaning::kEurekaStatusKey)) == InstanceStatus::kOutOfService;
  };
  return stored.reported == v1::INSTANCE_STATE_PASSING && is_out(stored.shown) && is_out(registered);
}

void RenewLease(Registry& registry, const Target& target, HttpReply reply) {
  v1::HeartbeatRequest request;
  target.CopyTo(request.add_heartbeats()->mutable_instance());
  const Caller caller = reply.caller();
  registry.Heartbeat(
      caller, std::move(request),
      [reply = std::move(reply)](const absl::StatusOr<v1::HeartbeatResponse>& response) mutable {
        if (!response.ok()) return reply(WriteFailure(response.status()));
        reply(EmptyResponse(response->not_found().empty() ? 200 : 404));
      });
}

// Another API may have registered the instance under a name with capitals. The first match wins, as in the
// view.
void FindSpelling(const ApiContext& context, Reads& reads, const Caller& caller, Target* target) {
  for (const std::string& name : reads.ServicesOf(target->service)) {
    const storage::Need need = storage::Need::Service(internal::SERVICE_WRITE, kDefaultNamespace, name);
    if (context.registry.FindInstance(kDefaultNamespace, name, target->id) == nullptr ||
        !context.kernel.Allows(caller, need))
      continue;
    target->service = name;
    return;
  }
}

absl::Status CheckWrite(const ApiContext& context, const Caller& caller, const Target& target) {
  return context.kernel.Check(
      caller, storage::Need::Service(internal::SERVICE_WRITE, kDefaultNamespace, target.service));
}

// Plans a write to a registered instance.
using PlanWrite = std::function<absl::Status(const CatalogInstance& stored, InstancePlan* plan)>;

// With `renews`, a heartbeat follows the plan.
void ChangeInstance(const ApiContext& context, Reads& reads, Target named, PlanWrite write, HttpReply reply,
                    bool renews = false) {
  const Caller caller = reply.caller();
  const auto target = std::make_shared<Target>(std::move(named));
  context.registry.Change(
      caller,
      [&context, &reads, caller, target, write = std::move(write)](InstancePlan* plan) {
        plan->origin = internal::ORIGIN_EUREKA;
        if (target->Find(context.registry) == nullptr) FindSpelling(context, reads, caller, target.get());
        if (absl::Status status = CheckWrite(context, caller, *target); !status.ok()) return status;
        const CatalogInstancePtr stored = target->Find(context.registry);
        return stored == nullptr ? absl::NotFoundError("") : write(*stored, plan);
      },
      [&context, target, renews, reply = std::move(reply)](const absl::Status& status) mutable {
        if (status.ok() && renews) return RenewLease(context.registry, *target, std::move(reply));
        reply(status.ok() ? EmptyResponse(200) : WriteFailure(status));
      });
}

// The drain ends last, so the instance never shows a state between the old and the new override.
void PlanOverride(const v1::Instance& instance, std::optional<InstanceStatus> status, InstancePlan* plan) {
  v1::InstanceId named;
  Target{instance.service(), instance.id()}.CopyTo(&named);
  if (status == InstanceStatus::kOutOfService) return plan->Add(Step::kDrain, named);
  const std::string note = status == InstanceStatus::kUnknown ? kUnknownNote : "";
  plan->Add(Step::kSetState, named, status.has_value() ? StateOf(*status) : v1::INSTANCE_STATE_UNSPECIFIED,
            note);
  if (instance.draining()) plan->Add(Step::kEndDrain, named, {}, note);
}

// Each run of a Java client has another timestamp, which counts as a change.
internal::Relation RelationTo(const CatalogInstance* stored, const v1::Instance& registered) {
  const bool has_decisions = stored != nullptr && !stored->whole().decisions().empty();
  if (!has_decisions || stored->reported != registered.state() ||
      !IsSameRegistration(stored->own(), registered))
    return internal::RELATION_REPLACES;
  return internal::RELATION_REPEATS;
}

void PlanRegistration(const CatalogInstance* stored, const Registration& registration, InstancePlan* plan) {
  plan->origin = internal::ORIGIN_EUREKA;
  const int64_t timestamp = DirtyTimestamp(registration.instance);
  if (stored != nullptr && timestamp != 0 && timestamp < DirtyTimestamp(stored->shown)) return;
  v1::Instance instance = registration.instance;
  if (stored != nullptr && IsPutInService(*stored, instance)) instance.set_state(stored->reported);
  instance.set_generation(stored == nullptr ? 0 : stored->shown.generation());
  const internal::Relation relation = RelationTo(stored, instance);
  plan->steps.push_back({.kind = Step::kRegister, .instance = std::move(instance), .relation = relation});
  if (registration.overridden.has_value() && (stored == nullptr || !OverrideOf(stored->whole()).has_value()))
    PlanOverride(registration.instance, registration.overridden, plan);
}

// `status` becomes the instance's own, until the instance registers another.
absl::Status PlanEndOfOverride(std::optional<InstanceStatus> status, const CatalogInstance& stored,
                               InstancePlan* plan) {
  const v1::Instance& whole = stored.whole();
  // Another API's client reports its state itself, and a registration would revive an expired instance.
  const bool takes_status = status.has_value() && IsEurekaClient(whole) && !whole.expired();
  if (takes_status && status == InstanceStatus::kUp) {
    // Unlike a registration, a report needs no right on the instance's VIPs.
    plan->Add(Step::kReport, whole, v1::INSTANCE_STATE_PASSING);
  } else if (takes_status && OverrideOf(whole).has_value()) {
    plan->steps.push_back({Step::kRegister, stored.own()});
    SetOwnStatus(*status, &plan->steps.back().instance);
  }
  PlanOverride(whole, std::nullopt, plan);
  return absl::OkStatus();
}

// A manual PASSING would hide every later failure, so UP only replaces the instance's own status.
absl::Status PlanStatus(InstanceStatus status, const CatalogInstance& stored, InstancePlan* plan) {
  if (status == InstanceStatus::kUp) return PlanEndOfOverride(status, stored, plan);
  // Eureka's server sets no override if the instance has that status already.
  const v1::Instance& whole = stored.whole();
  if (!IsEurekaClient(whole) || whole.expired() || whole.draining() || ShownStatus(whole) != status)
    PlanOverride(whole, status, plan);
  return absl::OkStatus();
}

absl::Status PlanMetadata(const std::vector<std::pair<std::string, std::string>>& pairs,
                          const CatalogInstance& stored, InstancePlan* plan) {
  if (stored.shown.expired()) return absl::NotFoundError("");
  plan->steps.push_back({Step::kEdit, stored.whole()});
  for (const auto& [key, value] : pairs) meaning::SetMetadata(key, value, &plan->steps.back().instance);
  return absl::OkStatus();
}

HttpResponse BadRequest(const std::string& why) { return JsonError(absl::InvalidArgumentError(why)); }

// Without a leader, a write would only wait for its time limit.
bool RefuseWithoutLeader(const ApiContext& context, HttpReply& reply) {
  if (!LeaderIsLost(context.kernel, context.options.election_timeout)) return false;
  reply(JsonError(absl::UnavailableError("this member has no leader")));
  return true;
}

void PutHeartbeat(const ApiContext& context, Reads& reads, Target target, const HttpRequest& request,
                  HttpReply reply) {
  int64_t timestamp = 0;
  const std::string* given = request.Query("lastDirtyTimestamp");
  if (given != nullptr && !given->empty() && !absl::SimpleAtoi(*given, &timestamp))
    return reply(BadRequest("lastDirtyTimestamp is not a whole number"));
  const CatalogInstancePtr stored = target.Find(context.registry);
  if (stored != nullptr && !IsOutdated(*stored, timestamp))
    return RenewLease(context.registry, target, std::move(reply));
  // This member may not have applied the client's last registration yet.
  const auto check = [timestamp](const CatalogInstance& current, InstancePlan* /*plan*/) {
    return IsOutdated(current, timestamp) ? absl::NotFoundError("") : absl::OkStatus();
  };
  ChangeInstance(context, reads, std::move(target), check, std::move(reply), /*renews=*/true);
}

constexpr char kBadStatus[] = "?value= must be UP, DOWN, STARTING, OUT_OF_SERVICE or UNKNOWN";

void PutStatus(const ApiContext& context, Reads& reads, Target target, const HttpRequest& request,
               HttpReply reply) {
  const std::string* value = request.Query("value");
  const std::optional<InstanceStatus> status = value == nullptr ? std::nullopt : ParseStatus(*value);
  if (!status.has_value()) return reply(BadRequest(kBadStatus));
  ChangeInstance(context, reads, std::move(target), std::bind_front(PlanStatus, *status), std::move(reply));
}

// Without a value, Eureka's server shows UNKNOWN until the instance has registered its own status again.
void DeleteStatus(const ApiContext& context, Reads& reads, Target target, const HttpRequest& request,
                  HttpReply reply) {
  const std::string* value = request.Query("value");
  std::optional<InstanceStatus> status = value == nullptr ? InstanceStatus::kUnknown : ParseStatus(*value);
  if (!status.has_value()) return reply(BadRequest(kBadStatus));
  if (status == InstanceStatus::kUnknown) status.reset();
  ChangeInstance(context, reads, std::move(target), std::bind_front(PlanEndOfOverride, status),
                 std::move(reply));
}

void PutMetadata(const ApiContext& context, Reads& reads, Target target, const HttpRequest& request,
                 HttpReply reply) {
  for (const auto& [key, value] : request.query) {
    if (!IsUtf8(key) || !IsUtf8(value))
      return reply(BadRequest(absl::StrCat("the metadata ", QuotedInMessage(key), " is not UTF-8")));
    if (IsHiddenKey(key))
      return reply(BadRequest(absl::StrCat("the metadata key ", QuotedInMessage(key), " is reserved")));
  }
  ChangeInstance(context, reads, std::move(target), std::bind_front(PlanMetadata, request.query),
                 std::move(reply));
}

}  // namespace

void Writes::Post(const HttpRequest& request, HttpReply reply) {
  const auto [app, id] = SplitAppAndId(request.below);
  if (!id.empty()) return reply(BadRequest("the path of a registration ends with the application's name"));
  absl::StatusOr<Registration> registration = ParseRegistration(app, request.body);
  if (!registration.ok()) return reply(JsonError(registration.status()));
  if (RefuseWithoutLeader(context_, reply)) return;
  ++registrations_;
  const Caller caller = reply.caller();
  context_.registry.Change(
      caller,
      [this, caller, registration = *std::move(registration)](InstancePlan* plan) {
        const Target target{registration.instance.service(), registration.instance.id()};
        PlanRegistration(target.Find(context_.registry).get(), registration, plan);
        return CheckWrite(context_, caller, target);
      },
      [reply = std::move(reply)](const absl::Status& status) mutable {
        reply(status.ok() ? EmptyResponse(204) : WriteFailure(status));
      });
}

void Writes::Put(const HttpRequest& request, HttpReply reply) {
  if (RefuseWithoutLeader(context_, reply)) return;
  Target target = TargetOf(context_.registry, request.below);
  if (target.resource == "status")
    return PutStatus(context_, reads_, std::move(target), request, std::move(reply));
  if (target.resource == "metadata") {
    // Heartbeats share the route, so the gate applies no limit to it.
    Limiter* const limiter = reply.caller().limiter();
    if (limiter != nullptr && !limiter->TryCall(Limiter::Lane::kWrites))
      return reply(HttpResponse::Text(429, std::string(InfoOf(ClientError::kRateLimit).text) + "\n"));
    return PutMetadata(context_, reads_, std::move(target), request, std::move(reply));
  }
  ++heartbeats_;
  PutHeartbeat(context_, reads_, std::move(target), request, std::move(reply));
}

void Writes::Delete(const HttpRequest& request, HttpReply reply) {
  if (RefuseWithoutLeader(context_, reply)) return;
  const Target target = TargetOf(context_.registry, request.below);
  if (target.resource == "metadata") return reply(EmptyResponse(404));
  if (target.resource == "status") return DeleteStatus(context_, reads_, target, request, std::move(reply));
  const auto remove = [](const CatalogInstance& stored, InstancePlan* plan) {
    plan->Add(Step::kRemove, stored.shown);
    return absl::OkStatus();
  };
  ChangeInstance(context_, reads_, target, remove, std::move(reply));
}

void Writes::AddMetrics(MetricFamilies* out) const {
  out->Counter("cairn_eureka_registrations_total", "Registrations through Eureka's API.", registrations_);
  out->Counter("cairn_eureka_heartbeats_total", "Heartbeats through Eureka's API.", heartbeats_);
}

}  // namespace cairn::server::eureka
