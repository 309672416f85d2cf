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
#include "server/services/registry/registry.h"
#include "server/wire/http/http_error.h"

namespace cairn::server::eureka {
namespace {

constexpr int kMaxAttempts = 20;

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
    return ParseStatus(StoredText(one, kStatusKey)) == InstanceStatus::kOutOfService;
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

// A write that depends on the instance's current form. Each pending step keeps the object alive.
class Change : public std::enable_shared_from_this<Change> {
 public:
  Change(const ApiContext& context, Reads& reads, Target target, HttpReply reply)
      : context_(context),
        reads_(reads),
        registry_(context.registry),
        target_(std::move(target)),
        reply_(std::move(reply)) {}

  void Register(Registration registration) {
    success_ = 204;
    may_create_ = true;
    Run([this, registration = std::move(registration)](const CatalogInstance* stored) {
      const int64_t timestamp = DirtyTimestamp(registration.instance);
      if (stored != nullptr && timestamp != 0 && timestamp < DirtyTimestamp(stored->shown)) return Succeed();
      const bool has_override = stored != nullptr && OverrideOf(stored->shown).has_value();
      const std::optional<InstanceStatus> overridden = has_override ? std::nullopt : registration.overridden;
      v1::Instance instance = registration.instance;
      if (stored != nullptr && IsPutInService(*stored, instance)) instance.set_state(stored->reported);
      Replace(stored, std::move(instance),
              [this, overridden] { overridden.has_value() ? SetOverride(overridden) : Succeed(); });
    });
  }

  void Renew(int64_t client_timestamp) {
    Run([this, client_timestamp](const CatalogInstance* stored) {
      if (IsOutdated(*stored, client_timestamp)) return reply_(EmptyResponse(404));
      RenewLease(registry_, target_, std::move(reply_));
    });
  }

  void Remove() {
    Run([this](const CatalogInstance* /*stored*/) {
      v1::DeregisterRequest request;
      target_.CopyTo(request.add_instances());
      registry_.Deregister(reply_.caller(), std::move(request),
                           Then<v1::DeregisterResponse>([this](const auto& response) {
                             reply_(EmptyResponse(response.not_found().empty() ? 200 : 404));
                           }));
    });
  }

  // A manual PASSING would hide every later failure, so UP only replaces the instance's own status.
  void Override(InstanceStatus status) {
    if (status == InstanceStatus::kUp) return RemoveOverride(status);
    Run([this, status](const CatalogInstance* stored) {
      // Eureka's server sets no override if the instance has that status already.
      const v1::Instance& shown = stored->shown;
      IsEurekaClient(shown) && !shown.expired() && ShownStatus(shown) == status ? Succeed()
                                                                                : SetOverride(status);
    });
  }

  // `status` becomes the instance's own, until the instance registers another.
  void RemoveOverride(std::optional<InstanceStatus> status) {
    Run([this, status](const CatalogInstance* stored) {
      // Another API's client reports its state itself, and a registration would revive an expired instance.
      const bool applies = status.has_value() && IsEurekaClient(stored->shown) && !stored->shown.expired() &&
                           (status == InstanceStatus::kUp || OverrideOf(stored->shown).has_value());
      if (!applies) return SetOverride(std::nullopt);
      if (status == InstanceStatus::kUp) return PutInService(*stored);
      v1::Instance instance = stored->whole();
      SetOwnStatus(*status, &instance);
      Replace(stored, std::move(instance), [this] { SetOverride(std::nullopt); });
    });
  }

  void AddMetadata(const std::vector<std::pair<std::string, std::string>>& pairs) {
    Run([this, pairs](const CatalogInstance* stored) {
      // A registration would restart another API's TTL and checks, and outdate its owner's generation.
      const bool is_monitored = stored->shown.ttl_s() != 0 || !stored->shown.checks().empty();
      if (is_monitored && !IsEurekaClient(stored->shown)) {
        return reply_(JsonError(
            absl::FailedPreconditionError("another API has registered this instance with a TTL or checks"),
            "change its metadata through that API"));
      }
      // A registration would start the lease again.
      if (stored->shown.expired()) return reply_(EmptyResponse(404));
      v1::Instance instance = stored->whole();
      instance.set_state(stored->reported);
      for (const auto& [key, value] : pairs) meaning::SetMetadata(key, value, &instance);
      Replace(stored, std::move(instance), [this] { Succeed(); });
    });
  }

 private:
  using Step = std::function<void(const CatalogInstance* stored)>;

  // Returns a callback that answers an error, and otherwise calls `next`.
  template <typename Response, typename Next>
  Registry::Done<Response> Then(Next next) {
    return [self = shared_from_this(), next = std::move(next)](const absl::StatusOr<Response>& response) {
      if (!response.ok()) return self->reply_(WriteFailure(response.status()));
      next(*response);
    };
  }

  // Calls `step` with the instance as it is after a linearizable barrier, if the caller may write it.
  // `stored` is null only for a registration.
  void Run(Step step) {
    step_ = std::move(step);
    Attempt();
  }

  void Attempt() {
    if (++attempts_ > kMaxAttempts)
      return reply_(WriteFailure(absl::UnavailableError("other requests keep changing this instance")));
    registry_.Barrier(context_.member, {}, Then<v1::RegistryHeader>([this](const auto& /*header*/) {
                        if (!may_create_ && target_.Find(registry_) == nullptr) FindService();
                        Authorize();
                      }));
  }

  // Another API may have registered the instance under a name with capitals. The first match wins, as in the
  // view.
  void FindService() {
    for (const std::string& name : reads_.ServicesOf(target_.service)) {
      const storage::Need need = storage::Need::Service(internal::SERVICE_WRITE, kDefaultNamespace, name);
      if (registry_.FindInstance(kDefaultNamespace, name, target_.id) == nullptr ||
          !context_.kernel.Allows(reply_.caller(), need))
        continue;
      target_.service = name;
      return;
    }
  }

  void Authorize() {
    registry_.AuthorizeWrite(reply_.caller(), "", target_.service,
                             [self = shared_from_this()](const absl::Status& status) {
                               if (!status.ok()) return self->reply_(WriteFailure(status));
                               const CatalogInstancePtr stored = self->target_.Find(self->registry_);
                               if (stored == nullptr && !self->may_create_)
                                 return self->reply_(EmptyResponse(404));
                               self->step_(stored.get());
                             });
  }

  // A registration without `if_unchanged` would end a drain.
  void Replace(const CatalogInstance* stored, v1::Instance instance, std::function<void()> next) {
    v1::RegisterRequest request;
    request.set_if_unchanged(true);
    instance.set_generation(stored == nullptr ? 0 : stored->shown.generation());
    *request.add_instances() = std::move(instance);
    registry_.Register(reply_.caller(), std::move(request),
                       Then<v1::RegisterResponse>([this, next = std::move(next)](const auto& response) {
                         const v1::RegisterResult& result = response.results(0);
                         const absl::Status status(static_cast<absl::StatusCode>(result.code()),
                                                   result.error());
                         if (absl::IsNotFound(status) || status == StatusOf(ClientError::kInstanceReplaced))
                           return Attempt();
                         if (!status.ok()) return reply_(WriteFailure(status));
                         next();
                       }));
  }

  // Unlike a registration, a heartbeat needs no right on the instance's VIPs.
  void PutInService(const CatalogInstance& stored) {
    v1::HeartbeatRequest request;
    v1::Heartbeat* report = request.add_heartbeats();
    target_.CopyTo(report->mutable_instance());
    report->mutable_instance()->set_generation(stored.shown.generation());
    report->set_state(v1::INSTANCE_STATE_PASSING);
    registry_.Heartbeat(reply_.caller(), std::move(request),
                        Then<v1::HeartbeatResponse>([this](const auto& response) {
                          response.not_found().empty() ? SetOverride(std::nullopt) : Attempt();
                        }));
  }

  // The drain ends last, so the instance never shows a state between the old and the new override.
  void SetOverride(std::optional<InstanceStatus> status) {
    if (status == InstanceStatus::kOutOfService) return SetDrain(/*cancel=*/false, "");
    v1::SetStatusRequest request;
    target_.CopyTo(request.mutable_instance());
    if (status.has_value()) request.set_state(StateOf(*status));
    const std::string note = status == InstanceStatus::kUnknown ? kUnknownNote : "";
    request.set_note(note);
    registry_.SetStatus(reply_.caller(), std::move(request),
                        Then<v1::SetStatusResponse>([this, note](const auto& response) {
                          response.instance().draining() ? SetDrain(/*cancel=*/true, note) : Succeed();
                        }));
  }

  void SetDrain(bool cancel, const std::string& note) {
    v1::DrainRequest request;
    target_.CopyTo(request.mutable_instance());
    request.set_cancel(cancel);
    request.set_note(note);
    registry_.Drain(reply_.caller(), std::move(request),
                    Then<v1::DrainResponse>([this](const auto& /*response*/) { Succeed(); }));
  }

  void Succeed() { reply_(EmptyResponse(success_)); }

  const ApiContext& context_;
  Reads& reads_;
  Registry& registry_;
  Target target_;
  HttpReply reply_;
  Step step_;
  int success_ = 200;
  bool may_create_ = false;
  int attempts_ = 0;
};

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
  std::make_shared<Change>(context, reads, std::move(target), std::move(reply))->Renew(timestamp);
}

constexpr char kBadStatus[] = "?value= must be UP, DOWN, STARTING, OUT_OF_SERVICE or UNKNOWN";

void PutStatus(const ApiContext& context, Reads& reads, Target target, const HttpRequest& request,
               HttpReply reply) {
  const std::string* value = request.Query("value");
  const std::optional<InstanceStatus> status = value == nullptr ? std::nullopt : ParseStatus(*value);
  if (!status.has_value()) return reply(BadRequest(kBadStatus));
  std::make_shared<Change>(context, reads, std::move(target), std::move(reply))->Override(*status);
}

// Without a value, Eureka's server shows UNKNOWN until the instance has registered its own status again.
void DeleteStatus(const ApiContext& context, Reads& reads, Target target, const HttpRequest& request,
                  HttpReply reply) {
  const std::string* value = request.Query("value");
  std::optional<InstanceStatus> status = value == nullptr ? InstanceStatus::kUnknown : ParseStatus(*value);
  if (!status.has_value()) return reply(BadRequest(kBadStatus));
  if (status == InstanceStatus::kUnknown) status.reset();
  std::make_shared<Change>(context, reads, std::move(target), std::move(reply))->RemoveOverride(status);
}

void PutMetadata(const ApiContext& context, Reads& reads, Target target, const HttpRequest& request,
                 HttpReply reply) {
  for (const auto& [key, value] : request.query) {
    if (!IsUtf8(key) || !IsUtf8(value))
      return reply(BadRequest(absl::StrCat("the metadata ", QuotedInMessage(key), " is not UTF-8")));
    if (IsHiddenKey(key))
      return reply(BadRequest(absl::StrCat("the metadata key ", QuotedInMessage(key), " is reserved")));
  }
  std::make_shared<Change>(context, reads, std::move(target), std::move(reply))->AddMetadata(request.query);
}

}  // namespace

void Writes::Post(const HttpRequest& request, HttpReply reply) {
  const auto [app, id] = SplitAppAndId(request.below);
  if (!id.empty()) return reply(BadRequest("the path of a registration ends with the application's name"));
  absl::StatusOr<Registration> registration = ParseRegistration(app, request.body);
  if (!registration.ok()) return reply(JsonError(registration.status()));
  if (RefuseWithoutLeader(context_, reply)) return;
  ++registrations_;
  Target target{registration->instance.service(), registration->instance.id()};
  std::make_shared<Change>(context_, reads_, std::move(target), std::move(reply))
      ->Register(*std::move(registration));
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
  std::make_shared<Change>(context_, reads_, target, std::move(reply))->Remove();
}

void Writes::AddMetrics(MetricFamilies* out) const {
  out->Counter("cairn_eureka_registrations_total", "Registrations through Eureka's API.", registrations_);
  out->Counter("cairn_eureka_heartbeats_total", "Heartbeats through Eureka's API.", heartbeats_);
}

}  // namespace cairn::server::eureka
