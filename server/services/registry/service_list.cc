#include "server/services/registry/service_list.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/names/limits.h"
#include "common/names/names.h"
#include "common/search.h"

namespace cairn::server {
namespace {

bool HasCursor(const v1::ListServicesRequest& request) {
  return !request.after_service().empty() || !request.after_namespace().empty();
}

// Visits the services that the request selects in the order of their names, until `visit` returns false.
void VisitSelectedServices(const Catalog& catalog, const Visible& visible,
                           const v1::ListServicesRequest& request,
                           absl::FunctionRef<bool(const CatalogService&)> visit) {
  const std::string only(request.all_namespaces() ? std::string_view()
                                                  : NamespaceOrDefault(request.namespace_()));
  ServiceName from{only, {}};
  if (HasCursor(request)) {
    const std::string after =
        request.all_namespaces() ? std::string(NamespaceOrDefault(request.after_namespace())) : only;
    from = {after, request.after_service() + '\0'};
  }
  if (!only.empty()) from.service = std::max(from.service, request.prefix());
  catalog.VisitServices(from.name_space, from.service, [&](const CatalogService& service) {
    if (!only.empty() && service.name.name_space != only) return false;
    // In one namespace, the names with the prefix follow each other.
    if (!service.name.service.starts_with(request.prefix())) return only.empty();
    if (!ContainsIgnoringCase(service.name.service, request.search())) return true;
    if (request.only_unhealthy() && service.held == 0 && service.healthy == service.instances.size())
      return true;
    return !visible.Service(service.name.name_space, service.name.service) || visit(service);
  });
}

size_t DrainingOf(const CatalogService& service) {
  return static_cast<size_t>(std::ranges::count_if(service.troubled, [](const auto& entry) {
    return entry.second->shown.state() == v1::INSTANCE_STATE_DRAINING;
  }));
}

// Returns false if the page is full.
bool AddServiceSummary(const CatalogService& service, const v1::ListServicesRequest& request,
                       v1::ListServicesResponse* response) {
  if (request.limit() != 0 && std::cmp_equal(response->services_size(), request.limit())) {
    response->set_more(true);
    return false;
  }
  v1::ServiceSummary* summary = response->add_services();
  summary->set_namespace_(service.name.name_space);
  summary->set_service(service.name.service);
  summary->set_instances(static_cast<uint32_t>(service.instances.size()));
  summary->set_healthy(static_cast<uint32_t>(service.healthy));
  for (const auto& [tag, count] : service.tags) {
    if (request.has_tag_limit() && std::cmp_equal(summary->tags_size(), request.tag_limit())) {
      summary->set_more_tags(static_cast<uint32_t>(service.tags.size()) - request.tag_limit());
      break;
    }
    summary->add_tags(tag);
  }
  summary->set_degraded(service.held > 0);
  if (service.held > 0) summary->set_held(static_cast<uint32_t>(service.held));
  if (const size_t draining = DrainingOf(service); draining > 0)
    summary->set_draining(static_cast<uint32_t>(draining));
  summary->set_mod_revision(Catalog::ModRevisionOf(service).value());
  return true;
}

// A degraded service counts as one without a healthy instance.
double HealthyShareOf(const CatalogService* service) {
  if (service->held > 0) return 0;
  return static_cast<double>(service->healthy) / static_cast<double>(service->instances.size());
}

}  // namespace

absl::Status CheckServiceList(const v1::ListServicesRequest& request) {
  if (request.worst_first() ? HasCursor(request) : request.offset() != 0) {
    return absl::InvalidArgumentError(
        "go on with offset if worst_first is set, and otherwise with after_namespace and after_service");
  }
  absl::Status status = CheckNamespace(request.namespace_());
  if (status.ok()) status = CheckNamespace(request.after_namespace());
  if (status.ok() && !request.after_service().empty()) status = CheckServiceName(request.after_service());
  if (status.ok()) status = CheckText("prefix", request.prefix(), registry_limits::kNameBytes);
  if (status.ok()) status = CheckText("search", request.search(), registry_limits::kNameBytes);
  return status;
}

v1::ListServicesResponse ListServicesOf(const Catalog& catalog, const Visible& visible,
                                        const v1::ListServicesRequest& request) {
  v1::ListServicesResponse response;
  if (!request.worst_first()) {
    VisitSelectedServices(catalog, visible, request, [&](const CatalogService& service) {
      return AddServiceSummary(service, request, &response);
    });
    return response;
  }
  // A drain is planned, so a service with only drains comes after those with failures.
  std::vector<std::pair<double, const CatalogService*>> services;
  v1::ServiceCounts& counts = *response.mutable_counts();
  VisitSelectedServices(catalog, visible, request, [&](const CatalogService& service) {
    const double share = HealthyShareOf(&service);
    const bool has_no_failure =
        share == 1 || (share > 0 && service.healthy + DrainingOf(service) == service.instances.size());
    services.emplace_back(has_no_failure ? 1 + share : share, &service);
    if (share == 0) counts.set_failing(counts.failing() + 1);
    if (share > 0 && share < 1) counts.set_partly_healthy(counts.partly_healthy() + 1);
    return true;
  });
  counts.set_total(static_cast<uint32_t>(services.size()));
  std::ranges::stable_sort(services, {}, [](const auto& ranked) { return ranked.first; });
  for (size_t place = request.offset(); place < services.size(); ++place) {
    if (!AddServiceSummary(*services[place].second, request, &response)) break;
  }
  return response;
}

}  // namespace cairn::server
