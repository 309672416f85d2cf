// Answers Registry.History and the part of Registry.Inspect that comes from events.
//
// Thread safety: pure functions.
#ifndef CAIRN_SERVER_SERVICES_HISTORY_EVENT_SEARCH_H_
#define CAIRN_SERVER_SERVICES_HISTORY_EVENT_SEARCH_H_

#include "absl/status/status.h"
#include "server/core/kernel/kernel.h"
#include "server/services/history/event_store.h"

namespace cairn::server {

absl::Status CheckHistorySearch(const v1::ServiceHistoryRequest& request);

// The answer lacks its header.
v1::ServiceHistoryResponse SearchEvents(const EventStore& store, const Catalog& catalog,
                                        const Visible& visible, const v1::ServiceHistoryRequest& request,
                                        int64_t now_ms);

// Sets the times of the registration and the state, and the last heartbeat of an instance that has expired.
void AddPastTimes(const EventStore& store, const CatalogInstance& instance,
                  v1::InspectInstanceResponse* response);

}  // namespace cairn::server

#endif  // CAIRN_SERVER_SERVICES_HISTORY_EVENT_SEARCH_H_
