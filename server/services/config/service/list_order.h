// Orders and counts the namespaces of ListConfigs for a request with a ConfigOrder.
//
// Thread safety: free functions.
#ifndef CAIRN_SERVER_SERVICES_CONFIG_SERVICE_LIST_ORDER_H_
#define CAIRN_SERVER_SERVICES_CONFIG_SERVICE_LIST_ORDER_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "server/services/config/catalog.h"

namespace cairn::server {

absl::Status CheckListOrder(const v1::ListConfigsRequest& request);

using NamespaceNames = std::set<std::string>;

// Returns enough namespaces for an ordered page of all, by name. Each one that a count or the page needs is
// there.
std::vector<const ConfigNamespace*> CandidatesForPage(const ConfigCatalog& catalog,
                                                      const v1::ListConfigsRequest& request,
                                                      const NamespaceNames* suspects);

// Fills in the counts, and the summaries of all namespaces up to the end of the page. `selected` is sorted by
// name. The order "worst first" depends on clients, so it also gets the summaries of `suspects`. Null means
// all.
void AddOrderedSummaries(const std::vector<const ConfigNamespace*>& selected,
                         const v1::ListConfigsRequest& request, const NamespaceNames* suspects,
                         v1::ListConfigsResponse* list);
// Call it when the summaries have their clients.
void SortWorstFirst(v1::ListConfigsResponse* list);
void KeepOrderedPage(uint32_t offset, uint32_t limit, v1::ListConfigsResponse* list);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_CONFIG_SERVICE_LIST_ORDER_H_
