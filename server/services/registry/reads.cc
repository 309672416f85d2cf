// Reads: how fresh the catalog has to be, then what it shows. And who reads along: subscribers.
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "common/search.h"
#include "server/core/kernel/ask_members.h"
#include "server/services/registry/registry_service.h"

namespace cairn::server {

using cairn::v1::ReadOptions;
using cairn::v1::RegistryHeader;
using storage::Revision;

// --- How fresh ---

void RegistryService::Barrier(const Caller& caller, ReadOptions read, Done<RegistryHeader> done) {
  const WantedFreshness wanted{read.stale(), read.max_age_ms(), read.min_revision()};
  fresh_reads_.Ask(caller, wanted, [this, done = std::move(done)](absl::StatusOr<Freshness> now) mutable {
    if (!now.ok()) return done(now.status());
    done(answerer_.Header(now->revision, now->age_ms));
  });
}

// --- What there is ---

void RegistryService::Discover(const Caller& caller, v1::DiscoverRequest request,
                               Done<v1::DiscoverResponse> done) {
  DiscoverEncoded(caller, std::move(request),
                  [done = std::move(done)](absl::StatusOr<std::string> encoded) mutable {
                    if (!encoded.ok()) return done(encoded.status());
                    cairn::v1::DiscoverResponse response;
                    response.ParseFromString(*encoded);
                    done(std::move(response));
                  });
}

void RegistryService::DiscoverEncoded(const Caller& caller, v1::DiscoverRequest request,
                                      Done<std::string> done) {
  absl::Status status = CheckNames(request.namespace_(), request.service());
  if (status.ok()) status = CheckSelector(request.selector());
  if (!status.ok()) return done(status);
  if (LacksRight(caller, NeedOf(internal::SERVICE_READ, request), &RegistryService::DiscoverEncoded, request,
                 done))
    return;
  ++counted_.discovers;
  ReadOptions read;
  read.Swap(request.mutable_read());
  Barrier(caller, std::move(read),
          [this, caller, request = std::move(request), done = std::move(done)](auto header) mutable {
            if (!header.ok()) return done(header.status());
            const absl::Status allowed = kernel_.Check(caller, NeedOf(internal::SERVICE_READ, request));
            if (!allowed.ok()) return done(allowed);
            CatalogService* service =
                catalog_.Find(NamespaceOrDefault(request.namespace_()), request.service());
            if (service == nullptr)
              return done(EncodeDiscover(*header, {}, /*more=*/false, /*degraded=*/false));
            const bool degraded = service->held > 0;
            const InstanceSelector selector(request.selector());
            const CatalogService::Encoded selected = catalog_.EncodedOf(*service, selector);
            if (request.limit() == 0 || selected.count <= request.limit()) {
              return done(EncodeDiscover(*header, *selected.bytes, /*more=*/false, degraded));
            }
            std::string first;
            uint32_t count = 0;
            for (const auto& [id, instance] : service->instances) {
              if (!selector.Matches(instance->shown)) continue;
              AppendField(cairn::v1::DiscoverResponse::kInstancesFieldNumber, instance->encoded, &first);
              if (++count == request.limit()) break;
            }
            done(EncodeDiscover(*header, first, /*more=*/true, degraded));
          });
}

void RegistryService::Pick(const Caller& caller, v1::PickRequest request, Done<v1::PickResponse> done) {
  if (absl::Status status = CheckPick(request); !status.ok()) return done(status);
  if (LacksRight(caller, NeedOf(internal::SERVICE_READ, request), &RegistryService::Pick, request, done))
    return;
  ++counted_.picks;
  ReadOptions read;
  read.set_stale(!request.linearizable());
  read.set_max_age_ms(request.max_age_ms());
  read.set_min_revision(request.min_revision());
  Barrier(caller, std::move(read),
          [this, caller, request = std::move(request), done = std::move(done)](auto header) mutable {
            if (!header.ok()) return done(header.status());
            const absl::Status allowed = kernel_.Check(caller, NeedOf(internal::SERVICE_READ, request));
            if (!allowed.ok()) return done(allowed);
            const CatalogService* service =
                catalog_.Find(NamespaceOrDefault(request.namespace_()), request.service());
            InstancePicks::Picked picked;
            if (service != nullptr && !service->instances.empty()) picked = picks_.Pick(*service, request);
            if (picked.selected == 0) {
              return done(absl::NotFoundError(absl::StrCat("no instance of \"", request.service(),
                                                           "\" is registered that the selector selects")));
            }
            if (picked.instance == nullptr) {
              return done(absl::FailedPreconditionError(absl::StrCat(
                  "none of the ", picked.selected, " instances of \"", request.service(), "\" can be used",
                  request.avoid_ids().empty() ? "" : " but those to be avoided",
                  ": discover shows their states")));
            }
            cairn::v1::PickResponse response;
            *response.mutable_header() = *std::move(header);
            *response.mutable_instance() = picked.instance->shown;
            done(std::move(response));
          });
}

void RegistryService::ListServices(const Caller& caller, v1::ListServicesRequest request,
                                   Done<v1::ListServicesResponse> done) {
  absl::Status status = CheckNamespace(request.namespace_());
  if (status.ok()) status = CheckNamespace(request.after_namespace());
  if (status.ok() && !request.after_service().empty()) status = CheckServiceName(request.after_service());
  if (status.ok()) status = CheckText("prefix", request.prefix(), registry_limits::kNameBytes);
  if (status.ok()) status = CheckText("search", request.search(), registry_limits::kNameBytes);
  if (!status.ok()) return done(status);
  ReadOptions read = request.read();
  Barrier(
      caller, std::move(read),
      [this, caller, request = std::move(request), done = std::move(done)](auto header) mutable {
        if (!header.ok()) return done(header.status());
        const Visible visible = kernel_.VisibleTo(caller, internal::SERVICE_READ);
        cairn::v1::ListServicesResponse response;
        *response.mutable_header() = *std::move(header);
        const std::string only(request.all_namespaces() ? std::string_view()
                                                        : NamespaceOrDefault(request.namespace_()));
        ServiceName from{only, {}};
        const bool goes_on = !request.after_service().empty() || !request.after_namespace().empty();
        if (goes_on) {
          const std::string after =
              request.all_namespaces() ? std::string(NamespaceOrDefault(request.after_namespace())) : only;
          from = {after, request.after_service() + '\0'};
        }
        if (!only.empty()) from.service = std::max(from.service, request.prefix());
        catalog_.VisitServices(from.name_space, from.service, [&](const CatalogService& service) {
          if (!only.empty() && service.name.name_space != only) return false;
          // In one namespace, the names with the prefix follow each other.
          if (!service.name.service.starts_with(request.prefix())) return only.empty();
          if (!ContainsIgnoringCase(service.name.service, request.search())) return true;
          if (request.only_unhealthy() && service.held == 0 && service.healthy == service.instances.size())
            return true;
          if (!visible.Service(service.name.name_space, service.name.service)) return true;
          if (request.limit() != 0 && static_cast<uint32_t>(response.services_size()) == request.limit()) {
            response.set_more(true);
            return false;
          }
          cairn::v1::ServiceSummary* summary = response.add_services();
          summary->set_namespace_(service.name.name_space);
          summary->set_service(service.name.service);
          summary->set_instances(static_cast<uint32_t>(service.instances.size()));
          summary->set_healthy(static_cast<uint32_t>(service.healthy));
          for (const std::string& tag : Catalog::TagsOf(service)) summary->add_tags(tag);
          summary->set_degraded(service.held > 0);
          summary->set_mod_revision(Catalog::ModRevisionOf(service).value());
          return true;
        });
        done(std::move(response));
      });
}

void RegistryService::Visit(const RegistryScope& scope,
                            const std::function<bool(const cairn::v1::Instance& instance)>& visit) const {
  if (scope.ignores_case && !scope.service.empty()) {
    for (const CatalogService* service : catalog_.Spellings(scope.name_space, scope.service)) {
      for (const auto& [id, instance] : service->instances) {
        if (!visit(instance->whole())) return;
      }
    }
    return;
  }
  catalog_.VisitServices(
      scope.name_space, scope.name_space.empty() ? std::string() : scope.service,
      [&](const CatalogService& service) {
        if (!scope.name_space.empty() && service.name.name_space != scope.name_space) return false;
        if (!scope.name_space.empty() && !scope.service.empty() && service.name.service != scope.service) {
          return false;
        }
        for (const auto& [id, instance] : service.instances) {
          if (!visit(instance->whole())) return false;
        }
        return true;
      });
}

CatalogInstancePtr RegistryService::FindInstance(std::string_view name_space, std::string_view service,
                                                 std::string_view id) const {
  const CatalogService* found = catalog_.Find(name_space, service);
  if (found == nullptr) return nullptr;
  const auto instance = found->instances.find(ToAbsl(id));
  return instance == found->instances.end() ? nullptr : instance->second;
}

// --- Subscribers ---

std::string RegistryService::AnswerSubscribers(std::string_view question) const {
  cairn::v1::SubscribersRequest request;
  cairn::v1::SubscribersResponse response;
  if (request.ParseFromArray(question.data(), static_cast<int>(question.size()))) {
    watches_.List(request.namespace_(), request.service(), request.limit(), &response);
    if (other_subscribers_) other_subscribers_(request, answerer_.Header(catalog_.revision()), &response);
  }
  return response.SerializeAsString();
}

void RegistryService::Subscribers(const Caller& caller, v1::SubscribersRequest request,
                                  Done<v1::SubscribersResponse> done) {
  absl::Status status = feed_.CheckServing();
  if (status.ok()) status = CheckNamespace(request.namespace_());
  if (status.ok() && !request.service().empty()) status = CheckServiceName(request.service());
  if (status.ok() && request.limit() > registry_limits::kSubscribers) {
    status = absl::InvalidArgumentError(absl::StrCat("limit ", request.limit(), " is out of range: use 1 to ",
                                                     registry_limits::kSubscribers, ", or 0 for ",
                                                     registry_limits::kSubscribersDefault));
  }
  if (!status.ok()) return done(status);
  if (request.limit() == 0) request.set_limit(registry_limits::kSubscribersDefault);
  if (!request.service().empty()) {
    request.set_namespace_(std::string(NamespaceOrDefault(request.namespace_())));
  }
  const ServiceName only{request.namespace_(), request.service()};
  WritableServices(caller, only,
                   [this, request = std::move(request),
                    done = std::move(done)](const absl::StatusOr<Visible>& writable) mutable {
                     if (!writable.ok()) return done(writable.status());
                     CollectSubscribers(std::move(request), *writable, std::move(done));
                   });
}

void RegistryService::CollectSubscribers(v1::SubscribersRequest request, const Visible& writable,
                                         Done<v1::SubscribersResponse> done) {
  const auto limit = static_cast<int>(request.limit());
  // The other members do not know the caller, so hidden subscribers count against their limit.
  if (request.service().empty() && !writable.everything()) request.set_limit(registry_limits::kSubscribers);
  const std::string question = request.SerializeAsString();
  AskMembers(kernel_, queries_, QueryKind::kRegistrySubscribers, question, AnswerSubscribers(question),
             registry_limits::kMemberTimeLimit,
             [limit, writable, header = answerer_.Header(catalog_.revision()),
              done = std::move(done)](const MemberAnswers& answers) mutable {
               cairn::v1::SubscribersResponse response;
               *response.mutable_header() = std::move(header);
               PutTogether(
                   answers, &cairn::v1::SubscribersResponse::mutable_subscribers, limit,
                   [](const cairn::v1::Subscriber& subscriber) {
                     return std::tie(subscriber.namespace_(), subscriber.service());
                   },
                   [&writable](const cairn::v1::Subscriber& subscriber) {
                     return writable.Allows(internal::SERVICE_WRITE, subscriber.namespace_(),
                                            subscriber.service());
                   },
                   &response);
               done(std::move(response));
             });
}

}  // namespace cairn::server
