// Reads: how fresh the catalog has to be, then what it shows. And who reads along: subscribers.
#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "common/absl_view.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "server/core/kernel/ask_members.h"
#include "server/core/kernel/paged_answers.h"
#include "server/services/registry/instance_search.h"
#include "server/services/registry/registry_service.h"
#include "server/services/registry/service_list.h"
#include "server/services/registry/subscriber_rows.h"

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
  NoteLookup(NamespaceOrDefault(request.namespace_()), request.service());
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
  NoteLookup(NamespaceOrDefault(request.namespace_()), request.service());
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
  if (absl::Status status = CheckServiceList(request); !status.ok()) return done(status);
  ReadOptions read = request.read();
  Barrier(caller, std::move(read),
          [this, caller, request = std::move(request), done = std::move(done)](auto header) mutable {
            if (!header.ok()) return done(header.status());
            v1::ListServicesResponse response =
                ListServicesOf(catalog_, kernel_.VisibleTo(caller, internal::SERVICE_READ), request);
            *response.mutable_header() = *std::move(header);
            done(std::move(response));
          });
}

void RegistryService::ListInstances(const Caller& caller, v1::ListInstancesRequest request,
                                    Done<v1::ListInstancesResponse> done) {
  if (absl::Status status = CheckInstanceSearch(request); !status.ok()) return done(status);
  // Refuse a named service that is hidden, because an empty list would look like an outage.
  if (!request.service().empty() && !request.all_namespaces() &&
      LacksRight(caller, NeedOf(internal::SERVICE_READ, request), &RegistryService::ListInstances, request,
                 done))
    return;
  ReadOptions read = request.read();
  Barrier(caller, std::move(read),
          [this, caller, request = std::move(request), done = std::move(done)](auto header) mutable {
            if (!header.ok()) return done(header.status());
            v1::ListInstancesResponse response =
                SearchInstances(catalog_, kernel_.VisibleTo(caller, internal::SERVICE_READ), request);
            *response.mutable_header() = *std::move(header);
            done(std::move(response));
          });
}

void RegistryService::Visit(const RegistryScope& scope,
                            const std::function<bool(const cairn::v1::Instance& instance)>& visit) const {
  const auto visit_service = [&](const CatalogService& service) {
    return std::ranges::all_of(scope.only_troubled ? service.troubled : service.instances,
                               [&](const auto& entry) {
                                 const CatalogInstance& instance = *entry.second;
                                 return (instance.tag_bits & scope.tag_bits) != scope.tag_bits ||
                                        visit(scope.as_shown ? instance.shown : instance.whole());
                               });
  };
  if (scope.ignores_case && !scope.service.empty()) {
    for (const CatalogService* service : catalog_.Spellings(scope.name_space, scope.service)) {
      if (!visit_service(*service)) return;
    }
  } else if (!scope.name_space.empty() && !scope.service.empty()) {
    if (const CatalogService* service = catalog_.Find(scope.name_space, scope.service))
      visit_service(*service);
  } else {
    catalog_.VisitServices(scope.name_space, "", [&](const CatalogService& service) {
      return (scope.name_space.empty() || service.name.name_space == scope.name_space) &&
             visit_service(service);
    });
  }
}

void RegistryService::VisitTags(const std::string& name_space, const TagsVisitor& visit) const {
  std::vector<std::string_view> tags;
  catalog_.VisitServices(name_space, "", [&](const CatalogService& service) {
    if (service.name.name_space != name_space) return false;
    tags.clear();
    for (const auto& [tag, count] : service.tags) tags.emplace_back(tag);
    visit(service.name.service, tags);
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

namespace {

v1::SubscribersResponse JoinSubscribers(const MemberAnswers& answers, const v1::SubscribersRequest& request,
                                        const Visible& readable) {
  v1::SubscribersResponse response;
  PutTogether(
      answers, &v1::SubscribersResponse::mutable_subscribers,
      request.has_page() ? std::numeric_limits<int>::max() : static_cast<int>(request.limit()),
      [](const v1::Subscriber& each) { return std::tie(each.namespace_(), each.service()); },
      [&readable](const v1::Subscriber& each) {
        return readable.Allows(internal::SERVICE_READ, each.namespace_(), each.service());
      },
      &response);
  if (!request.has_page()) return response;
  SubscriberRows rows(request.page(), request.limit());
  for (const v1::Subscriber& row : response.subscribers()) rows.Add(row);
  response.clear_subscribers();
  rows.MoveTo(&response);
  if (!request.service().empty() || readable.everything())
    response.set_watches(SumOfRows<v1::SubscribersResponse>(answers, &v1::SubscribersResponse::watches));
  return response;
}

}  // namespace

std::string RegistryService::AnswerSubscribers(std::string_view question) const {
  cairn::v1::SubscribersRequest request;
  cairn::v1::SubscribersResponse response;
  if (!request.ParseFromArray(question.data(), static_cast<int>(question.size()))) return "";
  if (request.has_page()) return PageOfSubscribers(std::move(request)).SerializeAsString();
  watches_.List(request.namespace_(), request.service(), request.limit(), &response);
  if (other_subscribers_) other_subscribers_(request, answerer_.Header(catalog_.revision()), &response);
  return response.SerializeAsString();
}

v1::SubscribersResponse RegistryService::PageOfSubscribers(v1::SubscribersRequest request) const {
  SubscriberRows rows(request.page(), std::max(request.limit(), 1U));
  watches_.Visit(request.namespace_(), request.service(), [&rows](const v1::Subscriber& watch) {
    rows.Add(watch);
    return true;
  });
  v1::SubscribersResponse others;
  request.set_limit(std::numeric_limits<uint32_t>::max());
  if (other_subscribers_) other_subscribers_(request, answerer_.Header(catalog_.revision()), &others);
  for (const v1::Subscriber& watch : others.subscribers()) rows.Add(watch);
  v1::SubscribersResponse response;
  rows.MoveTo(&response);
  response.set_watches(rows.watches());
  return response;
}

void RegistryService::Subscribers(const Caller& caller, v1::SubscribersRequest request,
                                  Done<v1::SubscribersResponse> done) {
  absl::Status status = feed_.CheckServing();
  if (status.ok()) status = CheckNamespace(request.namespace_());
  if (status.ok() && !request.service().empty()) status = CheckServiceName(request.service());
  if (status.ok())
    status = CheckText("involving", request.page().involving(), registry_limits::kClientNameBytes);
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
  ReadableServices(caller, only,
                   [this, request = std::move(request),
                    done = std::move(done)](const absl::StatusOr<Visible>& readable) mutable {
                     if (!readable.ok()) return done(readable.status());
                     CollectSubscribers(std::move(request), *readable, std::move(done));
                   });
}

void RegistryService::CollectSubscribers(v1::SubscribersRequest request, const Visible& readable,
                                         Done<v1::SubscribersResponse> done) {
  // The other members do not know the caller, so hidden subscribers count against their limit.
  v1::SubscribersRequest asked = request;
  if (request.service().empty() && !readable.everything()) asked.set_limit(registry_limits::kSubscribers);
  const std::string question = asked.SerializeAsString();
  AskMembers(kernel_, queries_, QueryKind::kRegistrySubscribers, question, AnswerSubscribers(question),
             registry_limits::kMemberTimeLimit,
             [request = std::move(request), readable, header = answerer_.Header(catalog_.revision()),
              done = std::move(done)](const MemberAnswers& answers) mutable {
               v1::SubscribersResponse response = JoinSubscribers(answers, request, readable);
               *response.mutable_header() = std::move(header);
               done(std::move(response));
             });
}

}  // namespace cairn::server
